/** The payment form's state, and its conversion to the request that the node's API takes. */
import type { FeesView } from "../../../src/web/views.ts";
import { satoshisOf } from "../parts/format.ts";
import { isWholeAddress } from "./mistakes.ts";

export interface Draft {
  readonly to: string;
  readonly amount: string;
  readonly isAll: boolean;
  readonly fee: "fast" | "normal" | "slow" | "own";
  /** For an own fee, in satoshis per virtual byte. */
  readonly rate: string;
  readonly comment: string;
}

export const emptyDraft: Draft = { to: "", amount: "", isAll: false, fee: "normal", rate: "", comment: "" };

export interface Order {
  readonly to: string;
  /** Undefined for all that can be spent. */
  readonly amount: number | undefined;
  /** Undefined for the node's estimate. */
  readonly feeRate: number | undefined;
}

/** Undefined while something is missing. */
export function orderOf({ to, amount, isAll, fee, rate }: Draft, fees: FeesView | undefined): Order | undefined {
  const satoshis = isAll ? undefined : satoshisOf(amount);
  const feeRate = fee === "own" ? Number(rate.replace(",", ".")) : fees?.[fee];
  const hasFee = fee !== "own" || Number(feeRate) > 0;
  const isWhole = isWholeAddress(to) && (isAll || satoshis !== undefined) && hasFee;
  return isWhole ? { to: to.trim(), amount: satoshis, feeRate } : undefined;
}
