/** Finds transfers by their ids, and tells the state of each withdrawal, from any sequencer's own data. */

import type { Transfer } from "@coracle/bridge";
import { fromHex } from "@coracle/evm";
import { readTransaction } from "../../bitcoin/block.ts";
import { MojaveError } from "../../errors.ts";
import { nextMintNumber, WEI_PER_SATOSHI } from "../../records/mints.ts";
import { recordNames, textIn } from "../../records/names.ts";
import type { Records } from "../../records/records.ts";
import { settledHeight } from "../../settlement/status.ts";
import { depositTransfers, isoOf, NEXT_BLOCK } from "../deposits/deposit-transfers.ts";
import { nextIndexed } from "../ledger/cursors.ts";
import { totalsIn } from "../ledger/draft.ts";
import { pendingPayouts } from "../ledger/payout.ts";
import type { IncludedWithdrawal, RollupView } from "../ledger/rollup.ts";
import { dueIn, outcomeOf, withdrawalIn } from "../ledger/withdrawal-queue.ts";
import { withFees } from "../payouts/payable.ts";
import { hasShortfall } from "../shortfall.ts";
import { feeLimitOf, MIN_FEE_LIMIT, withLimitInForce } from "../withdrawals/fee-limit.ts";
import { payoutTagIn } from "../withdrawals/payout-tag.ts";

export interface BridgeView {
  readonly records: Records;
  readonly rollup: RollupView;
  /** The last block of the rollup whose withdrawals may be paid. Default: from the records. */
  readonly settled?: bigint;
}

type Progress = Pick<Transfer, "state" | "waitsFor" | "reason"> & { readonly bitcoin?: string | undefined };

/** The leader's bridge indexes withdrawals within a few hundred blocks, so no longer search is needed. */
const MAX_SEARCHED_BLOCKS = 1_000n;
const NUMBER = /^\d{1,15}$/;

const textOf = (id: unknown): string =>
  typeof id === "string" || typeof id === "number" ? String(id).toLowerCase() : "";

/**
 * All transfers with this id: a transaction of Bitcoin, the number of a withdrawal, or a transaction of the rollup.
 * Throws `usage`, or `unreachable` if the answer is not known yet.
 */
export function findTransfers(view: BridgeView, id: unknown): readonly Transfer[] {
  const text = textOf(id);
  if (NUMBER.test(text)) return [withdrawalTransfer(view, BigInt(text)) ?? []].flat();
  const hash = /^(?:0x)?([\da-f]{64})(?::\d+)?$/.exec(text)?.[1];
  if (!hash)
    throw new MojaveError("usage", "Name a transfer by the hash of its transaction, or a withdrawal's number.");
  const height = view.rollup.heightOf(fromHex(`0x${hash}`));
  const withdrawals =
    height === undefined
      ? []
      : view.rollup.withdrawalsAt(height).filter((withdrawal) => withdrawal.hash === `0x${hash}`);
  return [depositTransfers(view.records, hash), withdrawals.map((withdrawal) => transferOf(view, withdrawal))].flat();
}

/** Whether `findTransfers` may read many blocks: `id` is the number of a withdrawal that has no record yet. */
export function needsSearch({ records, rollup }: BridgeView, id: unknown): boolean {
  const text = textOf(id);
  return NUMBER.test(text) && BigInt(text) < rollup.count() && !withdrawalIn(records, BigInt(text));
}

/** Undefined if there is none, or if its block was deleted before an upgrade to this version. */
export function withdrawalTransfer(view: BridgeView, number: bigint): Transfer | undefined {
  const withdrawal = withdrawalIn(view.records, number) ?? searchChain(view, number);
  return withdrawal && transferOf(view, withdrawal);
}

const notKnownYet = () =>
  new MojaveError(
    "unreachable",
    "The leader's bridge has not recorded this withdrawal: it is off, catches up, or has an earlier version. See: mojave-sequencer health",
  );

function searchChain({ records, rollup }: BridgeView, number: bigint): IncludedWithdrawal | undefined {
  const next = nextIndexed(records);
  if (number < next.number || number >= rollup.count()) return undefined;
  for (let height = next.height; height <= rollup.head() && height < next.height + MAX_SEARCHED_BLOCKS; height++) {
    const found = rollup.withdrawalsAt(height).find((withdrawal) => withdrawal.number === number);
    if (found) return found;
  }
  throw notKnownYet();
}

function transferOf(view: BridgeView, withdrawal: IncludedWithdrawal): Transfer {
  const { number, satoshis, to, time, hash } = withdrawal;
  const { bitcoin, ...progress } = withdrawalProgress(view, withdrawal);
  return {
    id: String(number),
    direction: "withdrawal",
    ...progress,
    amount: String(satoshis * WEI_PER_SATOSHI),
    to,
    since: isoOf(time),
    transactions: { mojave: hash, ...(bitcoin && { bitcoin }) },
  };
}

function withdrawalProgress({ records, settled }: BridgeView, { number, height }: IncludedWithdrawal): Progress {
  const outcome = outcomeOf(records, number);
  if (outcome?.state === "paid" && outcome.isUnchecked)
    return { state: "sent", waitsFor: "the bridge to find its payment in Bitcoin's blocks, after an upgrade" };
  if (outcome?.state === "paid") return { state: "paid", bitcoin: outcome.transaction };
  if (outcome && BigInt(outcome.credit) < nextMintNumber(records))
    return { state: "returned", reason: whyReturned(records, number) };
  if (outcome) return { state: "waiting", waitsFor: `${NEXT_BLOCK}, which returns its coins` };
  if (height > (settled ?? settledHeight(records) ?? -1n))
    return { state: "confirming", waitsFor: `the commitment of block ${height} to be confirmed on Bitcoin` };
  if (!totalsIn(records).isCurrent) throw notKnownYet();
  return dueProgress(records, number);
}

function whyReturned(records: Records, number: bigint): string {
  const withdrawal = withdrawalIn(records, number);
  if (!withdrawal) return "not known until the leader has recorded this withdrawal";
  const bridgeAddress = textIn(records, recordNames.bridgeAddress);
  if (withdrawal.to.includes("?"))
    return `only ?maxfee=SATOSHIS may follow the address, from ${MIN_FEE_LIMIT} on, if the rollup has the rule withdrawal-fee-limit`;
  if (withdrawal.script.length === 0) return "the address is not valid on this Bitcoin network";
  if (withdrawal.to.toLowerCase() === bridgeAddress) return "the address is the bridge's own";
  return "its fees were above its limit, or the bridge had too few coins";
}

function lowerFeesText(records: Records, number: bigint): string {
  const withdrawal = withdrawalIn(records, number);
  if (!withdrawal) return "lower fees on Bitcoin";
  const [now, expiry] = [withFees(records, withdrawal), dueIn(records, number)?.limitExpiry];
  const [limit, later] = [feeLimitOf(now), feeLimitOf(withLimitInForce(now, true))];
  const rise =
    expiry !== undefined && later > limit ? `, and ${later} once Bitcoin's block ${expiry} is confirmed` : "";
  return `lower fees on Bitcoin: it pays at most ${limit} satoshis${rise}`;
}

function dueProgress(records: Records, number: bigint): Progress {
  const pending = pendingPayouts(records);
  const payout = pending.find(({ numbers }) => numbers.includes(number));
  const obstacle = dueIn(records, number)?.obstacle;
  const waitsFor = obstacle ? lowerFeesText(records, number) : "confirmations on Bitcoin";
  if (payout) return { state: "sent", waitsFor, bitcoin: readTransaction(payout.transaction).id };
  if (hasShortfall(records)) return { state: "stuck", waitsFor: "the operator to cover the bridge's shortfall" };
  if (obstacle === "coins") return { state: "stuck", waitsFor: "more coins in the bridge, which has too few" };
  if (obstacle) return { state: "waiting", waitsFor };
  if (!pending[0]) return { state: "waiting", waitsFor: "the leader to sign its payout" };
  const transaction = readTransaction(pending[0].transaction);
  const isOwnConsolidation = pending[0].numbers.length === 0 && payoutTagIn(transaction)?.first === number;
  const what = isOwnConsolidation ? "which merges small coins for it" : "an earlier payout";
  return { state: "waiting", waitsFor: `confirmations of ${transaction.id}, ${what}` };
}
