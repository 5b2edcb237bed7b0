import { request } from "../api/client.ts";
import { Failure } from "../parts/parts.tsx";
import { type WalletContext, walletPath } from "./context.ts";
import { PassphraseField } from "./passphrase.tsx";
import { withPassphrase } from "./typed-passphrase.ts";
import { submitTo, useAction } from "./use-action.ts";

const MINUTES = 10;

/** Locks and unlocks an encrypted wallet. It can sign only while it is unlocked. */
export function Lock({ wallet, apiKey, changed }: WalletContext) {
  const { run, isBusy, error } = useAction(async (form: FormData) => {
    const typed = String(form.get("passphrase"));
    const post = (path: string, body?: object) =>
      request(walletPath(wallet, path), { method: "POST", key: apiKey, body });
    if (!wallet.locked) await post("/lock");
    else await withPassphrase(typed, (passphrase) => post("/unlock", { passphrase, seconds: MINUTES * 60 }));
    changed();
  });
  return (
    <form className="actions" onSubmit={submitTo(run)}>
      {wallet.locked && <PassphraseField label="Passphrase" />}
      <button type="submit" className="quiet" disabled={isBusy}>
        {wallet.locked ? `Unlock for ${MINUTES} minutes` : "Lock"}
      </button>
      <Failure error={error} />
    </form>
  );
}
