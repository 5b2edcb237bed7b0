/** Sends a payment. What it costs is shown while it is typed, and again before anything is signed. */
import { useEffect, useState } from "react";
import type { FeesView, PaymentPreview } from "../../../src/web/views.ts";
import { newIdempotencyKey } from "../api/client.ts";
import { useLive } from "../api/live.tsx";
import { useData } from "../api/use-data.ts";
import { expected } from "../parts/block-times.ts";
import { Failure, Id, StepHeading } from "../parts/parts.tsx";
import { Link, navigate, parameterOf, replaceAddress, useLocation } from "../router.tsx";
import { viewAddress, type WalletContext } from "./context.ts";
import { type Draft, type Order, orderOf } from "./draft.ts";
import { AddressField, AmountField, FeeField } from "./fields.tsx";
import { FirstCoins } from "./first-coins.tsx";
import { addressMistake, amountMistake, feeWarning } from "./mistakes.ts";
import { Review } from "./review.tsx";
import { loadDraft, newDraft, saveDraft } from "./saved-draft.ts";
import { Summary } from "./summary.tsx";
import { submitTo } from "./use-action.ts";
import { usePreview } from "./use-preview.ts";

/** The order and preview under review. They stay fixed even if fees change with the next block. */
interface Reviewed {
  readonly order: Order;
  readonly preview: PaymentPreview;
}

export function Send({ wallet, apiKey, changed }: WalletContext) {
  const { chain, revision } = useLive();
  const fees = useData<FeesView>(chain && "/api/v1/fees", { version: revision }).data;
  const [saved, setSaved] = useState(() => loadDraft(wallet.id));
  useEffect(() => saveDraft(saved), [saved]);
  const { draft, once } = saved; // `once` is the payment's Idempotency-Key.
  const [reviewed, setReviewed] = useState<Reviewed>();
  const [txid, setTxid] = useState<string>();
  // The review has its own URL, so that the browser's back button leads to the form.
  const form = viewAddress("/send", wallet.id);
  const isReview = parameterOf(useLocation(), "step") === "review";
  const review = (fresh: Reviewed): void => {
    setReviewed(fresh);
    if (!isReview) navigate(`${form}&step=review`);
  };
  const sent = (id: string): void => {
    setTxid(id);
    setReviewed(undefined);
    setSaved(newDraft(wallet.id));
    replaceAddress(form);
    changed();
  };
  if (txid !== undefined) return <Sent txid={txid} wallet={wallet.id} again={() => setTxid(undefined)} />;
  if (wallet.balance === 0)
    return (
      <>
        <p>There is nothing to send yet.</p>
        <FirstCoins wallet={wallet} apiKey={apiKey} changed={changed} />
      </>
    );
  if (reviewed && isReview)
    return (
      <Review
        wallet={wallet}
        apiKey={apiKey}
        changed={changed}
        {...reviewed}
        once={once}
        comment={draft.comment.trim()}
        when={fees && expected(reviewed.order.feeRate ?? fees.normal, fees, chain?.chain)}
        warning={feeWarning(reviewed.order.feeRate, fees?.fast ?? 1)}
        back={() => history.back()}
        onKeyReused={() => setSaved({ ...saved, once: newIdempotencyKey() })}
        sent={sent}
      />
    );
  return (
    <PaymentForm
      wallet={wallet}
      apiKey={apiKey}
      fees={fees}
      draft={draft}
      set={(part) => {
        setReviewed(undefined);
        setSaved((now) => ({ ...now, draft: { ...now.draft, ...part } }));
      }}
      review={review}
    />
  );
}

interface FormProps extends Omit<WalletContext, "changed"> {
  readonly fees: FeesView | undefined;
  readonly draft: Draft;
  readonly set: (part: Partial<Draft>) => void;
  readonly review: (reviewed: Reviewed) => void;
}

function PaymentForm({ wallet, apiKey, fees, draft, set, review }: FormProps) {
  const { chain, isConnected } = useLive();
  const network = chain?.chain;
  const wrongAddress = addressMistake(draft.to, network);
  const wrongAmount = draft.isAll ? undefined : amountMistake(draft.amount, wallet.balance);
  const order = wrongAddress || wrongAmount ? undefined : orderOf(draft, fees);
  const { preview, error } = usePreview(order, wallet, apiKey);
  return (
    <form className="card" onSubmit={submitTo(() => order && preview && review({ order, preview }))}>
      <AddressField draft={draft} set={set} mistake={wrongAddress} />
      <AmountField draft={draft} set={set} mistake={wrongAmount} spendable={wallet.balance} preview={preview} />
      <FeeField draft={draft} set={set} fees={fees} network={network} />
      <label>
        Note (only you see it)
        <input
          value={draft.comment}
          maxLength={100}
          autoComplete="off"
          onChange={({ target }) => set({ comment: target.value })}
        />
      </label>
      <Failure error={error} />
      {preview && <Summary preview={preview} />}
      <button type="submit" disabled={!preview || !isConnected}>
        Review
      </button>
    </form>
  );
}

interface SentProps {
  readonly txid: string;
  readonly wallet: string;
  readonly again: () => void;
}

const Sent = ({ txid, wallet, again }: SentProps) => (
  <section className="card" role="status">
    <StepHeading>Sent</StepHeading>
    <p>
      The payment waits for a block now: <Id kind="tx" id={txid} />
    </p>
    <div className="actions">
      <Link href={viewAddress("", wallet)}>To the history</Link>
      <button type="button" className="quiet" onClick={again}>
        Another payment
      </button>
    </div>
  </section>
);
