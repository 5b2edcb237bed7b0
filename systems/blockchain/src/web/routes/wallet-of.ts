/** Shared by the wallet routes: finds the wallet that a request names. */

import type { Wallet } from "../../wallet/api.ts";
import { readWallet } from "../../wallet/reading.ts";
import type { WebBackend } from "../backend.ts";
import { notFound } from "../failures.ts";
import * as schemas from "../schemas.ts";
import type { WalletAddressView, WalletView } from "../views.ts";
import type { Call } from "./route.ts";

export interface WalletParams {
  readonly name: string;
}

/** Served by the webserver that keeps the wallet. All require a key. */
export const walletRouteDefaults = {
  at: ["wallet", "admin"],
  access: "spend",
  tag: "Wallets",
  ownerRule: "named",
} as const;

export const walletParamsSchema = schemas.object({ name: schemas.walletId });

export function walletOf({ wallets }: Pick<WebBackend, "wallets">, { name }: WalletParams): Wallet {
  const wallet = wallets.get(name);
  if (wallet === undefined) throw notFound(`wallet ${name}`);
  return wallet;
}

export function infoOf(wallet: Wallet, { backend, idOf }: Pick<Call, "backend" | "idOf">): WalletView {
  const { name, encrypted, unlockedUntil, scanning, height, transactions, fingerprint } = wallet.info();
  const { trusted, pending, immature } = wallet.balances();
  return {
    id: idOf(name),
    name,
    encrypted,
    locked: unlockedUntil === 0,
    scanning,
    height,
    transactions,
    balance: trusted,
    pending,
    immature,
    // A wallet of imported descriptors has no mnemonic.
    words_confirmed: fingerprint === undefined || backend.confirmedMnemonics.has(fingerprint),
  };
}

/** The receiving addresses that a wallet has handed out, oldest first. */
export async function addressesOf(wallet: Wallet, signal: AbortSignal): Promise<WalletAddressView[]> {
  const all = await readWallet(wallet, signal, () => wallet.addresses());
  return all
    .filter(({ change }) => !change)
    .map(({ address, label, change, used }) => ({ address, label: label ?? null, change, used }));
}
