import type { PaymentPreview } from "../../../src/web/views.ts";
import { isKeyReused, isOutcomeUnknown, request } from "../api/client.ts";
import { useLive } from "../api/live.tsx";
import { withUnit } from "../parts/format.ts";
import { Failure, StepHeading } from "../parts/parts.tsx";
import { Link } from "../router.tsx";
import { viewAddress, type WalletContext, walletPath } from "./context.ts";
import type { Order } from "./draft.ts";
import { Passphrase, unlockFor } from "./passphrase.tsx";
import { Summary } from "./summary.tsx";
import { submitTo, useAction } from "./use-action.ts";

interface ReviewProps extends WalletContext {
  readonly order: Order;
  readonly comment: string;
  readonly preview: PaymentPreview;
  /** The Idempotency-Key: the same for each attempt until one succeeds, so that nothing is paid twice. */
  readonly once: string;
  /** When it is expected in a block. */
  readonly when: string | undefined;
  readonly warning: string | undefined;
  readonly back: () => void;
  readonly sent: (txid: string) => void;
  /** Called if the Idempotency-Key belongs to an earlier, different payment that was sent after all. */
  readonly onKeyReused: () => void;
}

/** Asks the user to confirm a payment, which can't be undone. Nothing is signed before that. */
export function Review({
  wallet,
  apiKey,
  changed,
  order,
  comment,
  preview,
  once,
  when,
  warning,
  back,
  sent,
  onKeyReused,
}: ReviewProps) {
  const { isConnected } = useLive();
  const { run, isBusy, error } = useAction(async (form: FormData) => {
    await unlockFor(wallet, apiKey, form);
    const isAll = order.amount === undefined;
    const { txid } = await request<{ txid: string }>(walletPath(wallet, "/payments"), {
      method: "POST",
      key: apiKey,
      once,
      body: {
        to_address: order.to,
        // With "send all", name the sum that was shown: more may have come in since.
        amount: isAll ? preview.total : preview.amount,
        ...(isAll && { subtract_fee: true }),
        ...(order.feeRate !== undefined && { fee_rate: order.feeRate }),
        ...(comment && { comment }),
        max_fee: preview.fee,
      },
    }).catch((failure: unknown) => {
      if (isKeyReused(failure)) onKeyReused();
      throw failure;
    });
    sent(txid);
  });
  return (
    <form className="card" onSubmit={submitTo(run)} aria-labelledby="review">
      <StepHeading id="review">Send {withUnit(preview.amount)}?</StepHeading>
      <p>
        To <span className="whole">{preview.to_address}</span>
      </p>
      <Summary preview={preview} />
      {warning && (
        <p className="mistake" role="alert">
          {warning}
        </p>
      )}
      {when && <p className="muted">Expected to be confirmed {when}. A payment can't be taken back.</p>}
      <Passphrase wallet={wallet} changed={changed} error={error} />
      <Failure error={error} />
      <div className="actions">
        {isKeyReused(error) ? (
          <Link href={viewAddress("", wallet.id)}>Look at the history</Link>
        ) : (
          <button type="submit" disabled={isBusy || !isConnected}>
            {isBusy ? "Sending…" : isOutcomeUnknown(error) ? "Try again" : "Send now"}
          </button>
        )}
        <button type="button" className="quiet" disabled={isBusy} onClick={back}>
          Back
        </button>
      </div>
    </form>
  );
}
