import type { FormEvent } from "react";
import { request } from "../api/client.ts";
import { Failure } from "../parts/parts.tsx";
import { type WalletContext, walletPath } from "./context.ts";
import { withPassphrase } from "./typed-passphrase.ts";
import { useAction } from "./use-action.ts";

const MINUTES = 10;

/** Locks and unlocks an encrypted wallet. It can sign only while it is unlocked. */
export function Lock({ wallet, apiKey, changed }: WalletContext) {
  const { run, isBusy, error } = useAction(async (typed: string | undefined) => {
    const post = (path: string, body?: object) =>
      request(walletPath(wallet, path), { method: "POST", key: apiKey, body });
    if (typed === undefined) await post("/lock");
    else await withPassphrase(typed, (passphrase) => post("/unlock", { passphrase, seconds: MINUTES * 60 }));
    changed();
  });
  const submit = (event: FormEvent<HTMLFormElement>): void => {
    event.preventDefault();
    run(wallet.locked ? String(new FormData(event.currentTarget).get("passphrase")) : undefined);
  };
  return (
    <form className="actions" onSubmit={submit}>
      {wallet.locked && (
        <label>
          Passphrase
          <input name="passphrase" type="password" required maxLength={1024} autoComplete="current-password" />
        </label>
      )}
      <button type="submit" className="quiet" disabled={isBusy}>
        {wallet.locked ? `Unlock for ${MINUTES} minutes` : "Lock"}
      </button>
      <Failure error={error} />
    </form>
  );
}
