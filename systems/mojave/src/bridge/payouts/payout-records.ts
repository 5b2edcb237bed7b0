/** What the payer writes about payouts and their withdrawals. Pure: each function only changes a draft. */
import type { Bytes } from "@coracle/evm";
import { GWEI_PER_SATOSHI, origins } from "../../records/mints.ts";
import { type CoinOrder, putCoin } from "../ledger/coins.ts";
import type { Draft } from "../ledger/draft.ts";
import { encodePayout, markPending } from "../ledger/payout.ts";
import type { PendingWithdrawal, PlannedTransaction } from "../ledger/plan.ts";
import {
  advanceLegacyCursor,
  dueFrom,
  dueIn,
  endWithdrawal,
  type Obstacle,
  putDue,
} from "../ledger/withdrawal-queue.ts";
import { problemChange } from "../problems.ts";
import { FEE_LIMIT_BLOCKS } from "../withdrawals/fee-limit.ts";

export interface SignedPayout extends PlannedTransaction {
  readonly transaction: Bytes;
  readonly feeRate: number;
}

/** `head` is the rollup's height. */
export function putPayout(draft: Draft, name: string, signed: SignedPayout, head: bigint): void {
  const { withdrawals, coins, outputs, transaction, feeRate } = signed;
  const numbers = outputs.length > 1 ? withdrawals.map(({ number }) => number) : [];
  const spends = coins.map(({ outpoint }) => outpoint);
  draft.set(name, encodePayout({ numbers, height: withdrawals[0]?.height ?? head, transaction, spends, feeRate }));
  markPending(draft, name);
  for (const { number } of withdrawals)
    putDue(draft, number, { ...dueIn(draft, number), obstacle: undefined, wasSigned: true });
  for (const last of withdrawals.slice(-1)) advanceLegacyCursor(draft, last);
}

/** Marks the required coins as anchors, so that any replacement of the payout spends them too. */
export function markAnchors(draft: Draft, { coins, required }: CoinOrder): void {
  for (const coin of coins.slice(0, required)) putCoin(draft, { ...coin, isAnchor: true });
}

/** Starts the lifetime of the fee limits that are newly settled. Their commitments are not above `bitcoinHeight`. */
export function setLimitExpiries(draft: Draft, settled: bigint, bitcoinHeight: number): void {
  for (const { number, height, maxFee, limitExpiry } of [...dueFrom(draft)])
    if (height <= settled && maxFee !== undefined && limitExpiry === undefined)
      putDue(draft, number, { ...dueIn(draft, number), limitExpiry: bitcoinHeight + FEE_LIMIT_BLOCKS });
}

export function setObstacle(draft: Draft, number: bigint, obstacle: Obstacle | undefined): void {
  const due = dueIn(draft, number);
  if (due && due.obstacle !== obstacle)
    putDue(draft, number, { ...due, obstacle, ...(obstacle === "fee" && { wasDeferred: true }) });
}

/**
 * Refunds a withdrawal that can't be paid, unless a transaction for it may still confirm; then it only records why.
 * `isAllKnown` says that the records have every such transaction. Returns whether it was refunded.
 */
export function refundOrDefer(
  draft: Draft,
  withdrawal: PendingWithdrawal,
  obstacle: Obstacle | undefined,
  isAllKnown: boolean,
): boolean {
  const { number, from, satoshis, consolidationFees } = withdrawal;
  const due = dueIn(draft, number);
  const mustWait = !isAllKnown || due?.wasSigned || consolidationFees > 0n;
  if (obstacle === undefined || (obstacle !== "address" && mustWait)) {
    setObstacle(draft, number, obstacle);
    return false;
  }
  const gwei = satoshis * GWEI_PER_SATOSHI;
  const mint = draft.addMint({ origin: origins.returned, to: from, gwei, source: String(number) });
  endWithdrawal(draft, number, { state: "returned", credit: String(mint) });
  advanceLegacyCursor(draft, withdrawal);
  const problem = `number ${number} was returned, because the bridge has fewer coins on Bitcoin than its ${satoshis} satoshis`;
  if (obstacle === "coins") draft.set(...problemChange(draft, "returned", problem));
  return true;
}
