/** Tells what a payment or a higher fee would cost. Signs, reserves and sends nothing. */
import { txVsize } from "../../primitives/transaction.ts";
import type { Steps } from "../../time-slices.ts";
import type { Payment, SendOptions } from "../types.ts";
import type { Planner } from "./planner.ts";
import { type SpendView, spendableCoins } from "./spender.ts";

export interface PaymentQuote {
  /** What the receiver gets. Less than the payment's amount if the receiver pays the fee. */
  readonly amount: number;
  readonly fee: number;
  /** What comes back to the wallet; 0 if nothing does. */
  readonly change: number;
  readonly vsize: number;
}

export interface BumpQuote {
  readonly fee: number;
  readonly oldFee: number;
  readonly vsize: number;
  readonly oldVsize: number;
}

export interface QuotesDependencies {
  readonly view: () => SpendView;
  readonly planner: Pick<Planner, "outputsOf" | "preview" | "previewBump">;
}

/** All methods throw what `send` and `bumpFee` would reject with, except for `locked`. Read them with `readWallet`. */
export class Quotes {
  readonly #deps: QuotesDependencies;

  constructor(deps: QuotesDependencies) {
    this.#deps = deps;
  }

  *spendable(): Steps<number> {
    return (yield* spendableCoins(this.#deps.view())).reduce((sum, { credit }) => sum + credit.value, 0);
  }

  *payment(payment: Payment, options: SendOptions = {}): Steps<PaymentQuote> {
    const { planner } = this.#deps;
    const { built } = yield* planner.preview(planner.outputsOf([payment], options), options);
    const { transaction, fee, vsize, changeIndex } = built;
    return {
      amount: transaction.outputs.find((_, index) => index !== changeIndex)?.value ?? 0,
      fee,
      change: changeIndex === undefined ? 0 : (transaction.outputs[changeIndex]?.value ?? 0),
      vsize,
    };
  }

  *bump(txid: string, feeRate?: number): Steps<BumpQuote> {
    const { fee, oldFee, vsize, original } = yield* this.#deps.planner.previewBump(txid, { feeRate });
    return { fee, oldFee, vsize, oldVsize: original ? txVsize(original) : vsize };
  }
}
