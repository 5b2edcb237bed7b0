import { useEffect, useRef, useState } from "react";
import type { BumpPreview, FeesView } from "../../../src/web/views.ts";
import { newIdempotencyKey, request } from "../api/client.ts";
import { useLive } from "../api/live.tsx";
import { useData } from "../api/use-data.ts";
import { expected } from "../parts/block-times.ts";
import { withUnit } from "../parts/format.ts";
import { Failure, Loading } from "../parts/parts.tsx";
import { type WalletContext, walletPath } from "./context.ts";
import { Passphrase, unlockFor } from "./passphrase.tsx";
import { submitTo, useAction } from "./use-action.ts";

interface BumpProps extends WalletContext {
  readonly txid: string;
  readonly close: () => void;
}

/** Shows the old and the new fee of an unconfirmed payment before its fee is bumped (BIP 125). */
export function Bump({ wallet, apiKey, changed, txid, close }: BumpProps) {
  const dialog = useRef<HTMLDialogElement>(null);
  useEffect(() => dialog.current?.showModal(), []);
  const { chain, isConnected, revision } = useLive();
  const path = walletPath(wallet, `/payments/${txid}/bump`);
  const { data, error } = useData<BumpPreview>(path, { key: apiKey, version: revision });
  const fees = useData<FeesView>("/api/v1/fees", { version: revision });
  const [once] = useState(newIdempotencyKey);
  const pay = useAction(async ({ fee }: BumpPreview, form: FormData) => {
    await unlockFor(wallet, apiKey, form);
    await request(path, { method: "POST", key: apiKey, once, body: { max_fee: fee } });
    changed();
    close();
  });
  return (
    <dialog ref={dialog} aria-labelledby="bump" onClose={close}>
      <form className="plain" onSubmit={submitTo((form) => data && pay.run(data, form))}>
        <h2 id="bump">Pay a higher fee?</h2>
        <p>The payment is replaced by the same one with a higher fee, so that miners take it sooner.</p>
        {data ? (
          <dl className="sum">
            <div>
              <dt>Fee until now</dt>
              <dd>{withUnit(data.old_fee)}</dd>
            </div>
            <div>
              <dt>New fee</dt>
              <dd>
                <strong>{withUnit(data.fee)}</strong>
              </dd>
            </div>
            <div>
              <dt>You pay more</dt>
              <dd>{withUnit(data.fee - data.old_fee)}</dd>
            </div>
            {fees.data && (
              <div>
                <dt>Then confirmed</dt>
                <dd>{expected(data.fee_rate, fees.data, chain?.chain)}</dd>
              </div>
            )}
          </dl>
        ) : (
          !error && <Loading />
        )}
        {data && <Passphrase wallet={wallet} changed={changed} error={pay.error} />}
        <Failure error={pay.error ?? error} />
        <div className="actions">
          <button type="submit" disabled={!data || pay.isBusy || !isConnected}>
            {data ? `Pay ${withUnit(data.fee)}` : "Pay"}
          </button>
          <button type="button" className="quiet" onClick={close}>
            Leave it as it is
          </button>
        </div>
      </form>
    </dialog>
  );
}
