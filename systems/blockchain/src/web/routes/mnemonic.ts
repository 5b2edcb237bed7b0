/** Routes for a wallet's BIP 39 mnemonic, which the API calls its "words". */
import type { Wallet } from "../../wallet/api.ts";
import * as schemas from "../schemas.ts";
import { type Route, route } from "./route.ts";
import { infoOf, type WalletParams, walletOf, walletParamsSchema, walletRouteDefaults } from "./wallet-of.ts";

const TEMPORARY_UNLOCK_SECONDS = 60;

/** If the wallet has a passphrase, that is always needed, even while the wallet is unlocked. */
export async function mnemonicOfWallet(wallet: Wallet, passphrase = ""): Promise<string> {
  const { encrypted, unlockedUntil = 0 } = wallet.info();
  if (!encrypted) return wallet.mnemonic();
  // Unlocking checks the passphrase. Afterwards the wallet stays open for as long as it would have.
  const leftSeconds = unlockedUntil === 0 ? TEMPORARY_UNLOCK_SECONDS : Math.max(1, unlockedUntil - Date.now() / 1000);
  await wallet.unlock(passphrase, leftSeconds);
  try {
    return wallet.mnemonic();
  } finally {
    if (unlockedUntil === 0) wallet.lock();
  }
}

export const mnemonicRoutes: readonly Route[] = [
  route<WalletParams, unknown, { readonly passphrase?: string } | undefined>({
    ...walletRouteDefaults,
    method: "POST",
    path: "/wallets/:name/words",
    requestClass: "ledger",
    summary: "Its recovery phrase. If it has a passphrase, that is always needed, even while the wallet is unlocked",
    params: walletParamsSchema,
    body: { ...schemas.object({ passphrase: schemas.passphrase }, ["passphrase"]), nullable: true },
    answer: schemas.object({ mnemonic: { type: "string" } }),
    handle: async ({ backend, params, body }) => ({
      mnemonic: await mnemonicOfWallet(walletOf(backend, params), body?.passphrase),
    }),
  }),
  route<WalletParams>({
    ...walletRouteDefaults,
    method: "POST",
    path: "/wallets/:name/words/confirmed",
    requestClass: "ledger",
    summary: "Notes that its owner has the recovery phrase",
    params: walletParamsSchema,
    answer: schemas.walletInfo,
    handle: async (call) => {
      const { backend, params } = call;
      const wallet = walletOf(backend, params);
      const { fingerprint } = wallet.info();
      if (fingerprint !== undefined) await backend.confirmedMnemonics.add(fingerprint);
      return infoOf(wallet, call);
    },
  }),
];
