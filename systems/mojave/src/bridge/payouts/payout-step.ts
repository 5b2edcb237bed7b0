/**
 * Decides what the leader does next about payouts. Pure: `payer.ts` gathers the facts, and performs the step.
 *
 * 1. A withdrawal pays its share of its own transaction at the fee engine's bid, and never more than its limit. All
 *    replacements come from `plan.ts` at such a rate, so nobody pays for outbidding another's transaction.
 * 2. If that is too little to replace what the mempool has, a child pays, with the operator's coins (`child.ts`).
 * 3. A payout is left waiting only if no due withdrawal can afford more. So one that waits holds up no other.
 */
import { readTransaction } from "../../bitcoin/block.ts";
import type { RefusalKind } from "../../bitcoin/errors.ts";
import type { Shortage } from "../../fees/funding.ts";
import {
  type Bid,
  bidOf,
  childFee,
  type FeeMarket,
  highestAffordable,
  type MempoolEntry,
  maxOf,
  minReplacementRate,
  packageOf,
  raisedRate,
  rateOf,
  replacementFee,
  targetRate,
} from "../../fees/rate.ts";
import { sumOf } from "../ledger/coins.ts";
import { type PayoutPlan, type PlannedTransaction, virtualSize } from "../ledger/plan.ts";
import type { Vault } from "../ledger/vaults.ts";
import { canHaveChild, type FeeFunds, fundChild } from "../transactions/child.ts";
import type { ChildProposal } from "../transactions/child-proposal.ts";

/** Consolidations and payouts take turns, so that neither kind of withdrawal holds up the other. */
export const nextInTurn = ({ payout, consolidation }: PayoutPlan, wasConsolidation: boolean) =>
  wasConsolidation ? (payout ?? consolidation) : (consolidation ?? payout);

export interface Broadcast {
  /** Undefined if the node has the payout. */
  readonly refusal: RefusalKind | undefined;
  /** Whether the confirmed blocks have all its coins. */
  readonly hasCoins: boolean;
  /** Whether it has missed several blocks that are confirmed by now. */
  readonly isLate: boolean;
}

/** What the node's answer to a pending payout means. */
export function judgeBroadcast({ refusal, hasCoins, isLate }: Broadcast): "sent" | "underbid" | "refused" | "dead" {
  // If the records have the coins, a version of the payout has spent them in a block that still lacks confirmations.
  if (refusal === undefined || (refusal === "missing-inputs" && hasCoins)) return "sent";
  // Bitcoin has undone one of its coins, or an earlier version has made it larger than nodes relay.
  if ((isLate && !hasCoins) || refusal === "too-large") return "dead";
  return refusal === "low-fee" || refusal === "conflict" ? "underbid" : "refused";
}

/** A way to replace the pending payout. */
export interface Replacer {
  /** Undefined if those who pay can't afford this rate. */
  planAt(feeRate: number): PlannedTransaction | undefined;
}

export interface BumpInput<Way extends Replacer> {
  readonly market: FeeMarket;
  readonly maxFeeRate: number;
  readonly vault: Vault;
  /** The recorded payout's first coin, and its bid. */
  readonly head: string | undefined;
  readonly recorded: Bid;
  /** What spends that coin in the mempool, which may be another version, and what spends its change. */
  readonly parent: MempoolEntry | undefined;
  readonly child: MempoolEntry | undefined;
  /** In order of preference. */
  readonly replacers: readonly Way[];
  readonly funds: () => FeeFunds | undefined;
}

/** `feeRate` is that of the new transaction, or else what the payout pays now. */
export type BumpStep<Way> = { readonly feeRate: number } & (
  | { readonly kind: "replace"; readonly way: Way; readonly planned: PlannedTransaction }
  | ({ readonly kind: "child" } & ChildProposal)
  | ({ readonly kind: "lack" } & Shortage)
  /** No payer can afford `bid`, nor a lower rate that would help. */
  | { readonly kind: "defer"; readonly bid: number }
  | { readonly kind: "keep" }
);

export function decideBump<Way extends Replacer>(input: BumpInput<Way>): BumpStep<Way> {
  const { market, maxFeeRate, replacers } = input;
  const paid = currentBid(input);
  const bid = raisedRate(market, paid, maxFeeRate);
  if (bid === undefined) return { kind: "keep", feeRate: paid.rate };
  const min = Math.max(targetRate(market, maxFeeRate), minReplacementRate(market, paid.rate));
  let isWanted = false;
  for (const way of replacers) {
    const found = highestAffordable(min, bid, (feeRate) => {
      const planned = way.planAt(feeRate);
      return planned && { planned, feeRate };
    });
    if (found && outbids(input, found.planned)) return { kind: "replace", way, ...found };
    isWanted ||= found !== undefined;
  }
  if (!isWanted) return { kind: "defer", bid, feeRate: paid.rate };
  return childStep(input, min, bid) ?? { kind: "keep", feeRate: paid.rate };
}

function currentBid({ recorded, parent, child }: BumpInput<Replacer>): Bid {
  if (!parent) return recorded;
  if (!child || rateOf(child) <= rateOf(parent)) return bidOf(parent);
  return { ...bidOf(child), rate: rateOf(packageOf([parent, child])) };
}

function outbids({ market, vault, parent }: BumpInput<Replacer>, { coins, outputs }: PlannedTransaction): boolean {
  const fee = outputs.reduce((rest, { value }) => rest - value, sumOf(coins));
  return !parent || fee >= replacementFee(market, parent, virtualSize(0, outputs) + coins.length * vault.inputSize);
}

function childStep(input: BumpInput<Replacer>, min: number, bid: number): BumpStep<never> | undefined {
  const { market, vault, head, parent: entry, child } = input;
  const parent = entry && readTransaction(entry.raw);
  const funds = input.funds();
  if (!parent || !funds || !canHaveChild(parent, head, vault)) return undefined;
  const fundAt = (rate: number) =>
    fundChild(funds, vault, (size) =>
      maxOf(childFee(rate, [entry], size), child ? replacementFee(market, child, size) : 0n),
    );
  const feeRate = highestAffordable(min, bid, (rate) => ("missing" in fundAt(rate) ? undefined : rate)) ?? bid;
  const funding = fundAt(feeRate);
  return "missing" in funding ? { kind: "lack", feeRate, ...funding } : { kind: "child", feeRate, parent, ...funding };
}
