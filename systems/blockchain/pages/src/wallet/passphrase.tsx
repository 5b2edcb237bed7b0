import { useEffect } from "react";
import type { WalletView } from "../../../src/web/views.ts";
import { ApiError, request } from "../api/client.ts";
import { type WalletContext, walletPath } from "./context.ts";
import { withPassphrase } from "./typed-passphrase.ts";

/** How long the wallet is unlocked: long enough to sign one payment. */
const SECONDS = 30;

interface PassphraseProps extends Pick<WalletContext, "wallet" | "changed"> {
  /** Why the wallet did not sign. */
  readonly error: unknown;
}

/** Asks for the passphrase where a locked wallet must sign. */
export function Passphrase({ wallet, changed, error }: PassphraseProps) {
  // The time for which it was unlocked may have passed since the page loaded it.
  const isLockedNow = error instanceof ApiError && error.status === 423;
  // biome-ignore lint/correctness/useExhaustiveDependencies: one refusal needs one look at the wallet
  useEffect(() => {
    if (isLockedNow) changed();
  }, [isLockedNow]);
  return wallet.locked && <PassphraseField />;
}

/** Unlocks a locked wallet for the payment that follows. */
export async function unlockFor(wallet: WalletView, key: string, form: FormData): Promise<void> {
  if (!wallet.locked) return;
  await withPassphrase(String(form.get("passphrase") ?? ""), (passphrase) =>
    request(walletPath(wallet, "/unlock"), { method: "POST", key, body: { passphrase, seconds: SECONDS } }),
  );
}

export const PassphraseField = ({ label = "Passphrase of this wallet" }: { readonly label?: string }) => (
  <label>
    {label}
    <input name="passphrase" type="password" required maxLength={1024} autoComplete="current-password" />
  </label>
);
