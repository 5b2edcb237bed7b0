/**
 * Decides which withdrawals a confirmed transaction has paid. That follows from the transaction alone, so it does not
 * matter whether the records have it, another version of it, or nothing: Bitcoin may confirm any version that was ever
 * sent, and a restore loses records. A payment for which there is no withdrawal is a shortfall.
 *
 * A payout is a Bitcoin transaction of the bridge, and a payment one of its outputs to a user. A consolidation combines
 * the bridge's UTXOs. Both carry a tag: the numbers of their withdrawals, in the lock time and a sequence
 * (payout-tag.ts).
 */
import { areEqual, type Bytes, toHex } from "@coracle/evm";
import { type BitcoinTransaction, outpointOf, readTransaction } from "../../bitcoin/block.ts";
import { numberOf, recordNames } from "../../records/names.ts";
import type { Records } from "../../records/records.ts";
import { fingerprintOf, payoutTagIn } from "../withdrawals/payout-tag.ts";
import type { Withdrawal } from "../withdrawals/withdrawals.ts";
import { type Coin, sumOf } from "./coins.ts";
import { nextIndexed } from "./cursors.ts";
import { type Draft, decodeJson, encodeJson, PRESENT } from "./draft.ts";
import {
  DUST,
  dropPayout,
  encodePayout,
  lastPayout,
  markPending,
  type NamedPayout,
  payoutIn,
  pendingPayouts,
} from "./payout.ts";
import { virtualSize } from "./plan.ts";
import { advanceLegacyCursor, endWithdrawal, type IndexedWithdrawal, withdrawalIn } from "./withdrawal-queue.ts";

/** Inclusive bounds, as decimal strings. */
type Range = readonly [string, string];

/** A payment to a user. */
export interface Payment {
  /** In hex. */
  readonly script: string;
  /** The bounds of its withdrawal's amount, net of consolidation fees, and of its withdrawal's number. */
  readonly satoshis: Range;
  readonly numbers: Range;
  /** Set if it has no tag. An earlier version made it, which deducts no consolidation fees. */
  readonly isUnmarked?: boolean;
  /** The name of its payout, if it has one. */
  readonly payout?: string;
}

interface ConsolidationFee {
  readonly fingerprint: number;
  readonly satoshis: string;
}

export interface BridgeSpend {
  readonly transaction: BitcoinTransaction;
  /** The bridge's coins among its inputs. */
  readonly spent: readonly Coin[];
  readonly height: number;
  /** The script that pays the bridge. */
  readonly vaultScript: Bytes;
}

const UNMATCHED = recordNames.unmatched("");

export const rangeOf = (min: bigint, max: bigint): Range => [String(min), String(max)];
const isWithin = (value: bigint, [min, max]: Range): boolean => BigInt(min) <= value && value <= BigInt(max);

/** Records a confirmed transaction that spends the bridge's coins. It replaces conflicting pending payouts. */
export function applySpend(draft: Draft, spending: BridgeSpend): void {
  const { transaction, spent, height, vaultScript } = spending;
  const { id, inputs, outputs, bytes } = transaction;
  const spends = spent.map(({ outpoint }) => outpoint);
  const spentOutpoints = new Set(spends);
  const conflicts = pendingPayouts(draft).filter((payout) =>
    payout.spends.some((outpoint) => spentOutpoints.has(outpoint)),
  );
  const name = conflicts[0]?.name ?? recordNames.payout(lastPayout(draft) + 1n);
  for (const conflict of conflicts) dropPayout(draft, conflict.name, conflict.spends);
  // A payout that spends this one's change could not be mined earlier, so restart its count of missed blocks.
  for (const next of pendingPayouts(draft))
    if (next.spends.some((outpoint) => outpoint.startsWith(id))) markPending(draft, next.name);
  // The bridge never signs for the coins of others, so this was made with a copy of its key.
  if (spent.length < inputs.length) return;
  const fee = outputs.reduce((rest, { value }) => rest - value, sumOf(spent));
  const feeRate = Number(fee) / virtualSize(inputs.length, outputs);
  draft.set(
    name,
    encodePayout({ numbers: [], height: conflicts[0]?.height ?? 0n, transaction: bytes, spends, feeRate }),
  );
  draft.set(recordNames.mined(height, name), PRESENT);
  const payments = paymentsIn(transaction, fee, vaultScript, nextIndexed(draft).number);
  for (const [index, payment] of payments.entries())
    draft.set(recordNames.unmatched(outpointOf({ txid: id, index })), encodeJson({ ...payment, payout: name }));
  if (payments.length === 0) applyConsolidation(draft, name, transaction, fee);
  matchPayments(draft);
}

/** Charges the fee of a confirmed consolidation to the withdrawal that it names. */
export function applyConsolidation(draft: Draft, name: string, transaction: BitcoinTransaction, fee: bigint): void {
  const tag = payoutTagIn(transaction);
  if (tag)
    draft.set(recordNames.consolidationFee(tag.first, name), encodeJson({ fingerprint: tag.detail, satoshis: fee }));
}

/** Forgets the consolidation's fee or the waiting payments of a payout that Bitcoin has undone. */
export function undoSpend(draft: Draft, { name, transaction: raw }: NamedPayout): void {
  const transaction = readTransaction(raw);
  for (const index of transaction.outputs.keys())
    draft.delete(recordNames.unmatched(outpointOf({ txid: transaction.id, index })));
  const tag = payoutTagIn(transaction);
  if (tag) draft.delete(recordNames.consolidationFee(tag.first, name));
}

/** A payout without a tag may be for any of the `withdrawalCount` withdrawals so far, but for no later one. */
export function paymentsIn(
  transaction: BitcoinTransaction,
  fee: bigint,
  vaultScript: Bytes,
  withdrawalCount: bigint,
): readonly Payment[] {
  const last = transaction.outputs.at(-1);
  const change = last && areEqual(last.script, vaultScript) ? last.value : undefined;
  const outputs = transaction.outputs.slice(0, change === undefined ? undefined : -1);
  const paymentCount = BigInt(outputs.length);
  // The payments share the fee equally. They may have paid more, to top the change up to `DUST`, or less, since earlier
  // versions gave a smaller change to the miners. So only a range is known for the withdrawal's amount.
  const minTotalFee = change === undefined ? fee - (DUST - 1n) : fee;
  const maxTotalFee = change === DUST ? fee + DUST : fee;
  const tag = payoutTagIn(transaction);
  return outputs.map(({ script, value }, index) => ({
    script: toHex(script),
    satoshis: rangeOf(
      value + (minTotalFee > 0n ? (minTotalFee + paymentCount - 1n) / paymentCount : 0n),
      value + maxTotalFee / paymentCount,
    ),
    // The tag has the first number, and in `detail` the distance to the last. Payments are in ascending order.
    numbers: tag
      ? rangeOf(tag.first + BigInt(index), tag.first + BigInt(tag.detail + index + 1) - paymentCount)
      : rangeOf(0n, withdrawalCount - 1n),
    ...(!tag && { isUnmarked: true }),
  }));
}

/**
 * Marks the withdrawals that match a payment as paid. A payment is kept while the rollup has not reached its number:
 * after a restore, the same withdrawal may get into a block again.
 */
export function matchPayments(draft: Draft): void {
  const count = nextIndexed(draft).number;
  const payments = Array.from(draft.list(UNMATCHED), ([name, value]) => ({ name, ...decodeJson<Payment>(value) }))
    .filter(({ numbers }) => BigInt(numbers[0]) < count || BigInt(numbers[1]) < count)
    .sort((a, b) => Number(a.numbers[0]) - Number(b.numbers[0]));
  if (payments.length === 0) return;
  const [oldest] = draft.list("due/", { limit: 1 });
  const due = { first: oldest ? numberOf(oldest[0]) : count, count };
  const paidBy = new Map<string | undefined, IndexedWithdrawal[]>();
  for (const payment of payments) {
    const withdrawal = withdrawalFor(draft, payment, due);
    if (withdrawal || BigInt(payment.numbers[1]) < count) draft.delete(payment.name);
    if (!withdrawal) continue;
    endWithdrawal(draft, withdrawal.number, {
      state: "paid",
      transaction: payment.name.slice(UNMATCHED.length).slice(0, 64),
    });
    advanceLegacyCursor(draft, withdrawal);
    draft.totals.owed -= withdrawal.satoshis;
    paidBy.set(payment.payout, [...(paidBy.get(payment.payout) ?? []), withdrawal]);
  }
  for (const [name, paid] of paidBy) {
    const payout = name === undefined ? undefined : payoutIn(draft, name);
    if (!payout) continue;
    const { height } = payout.numbers.length === 0 ? (paid[0] as IndexedWithdrawal) : payout;
    const numbers = [...payout.numbers, ...paid.map(({ number }) => number)];
    draft.set(payout.name, encodePayout({ ...payout, numbers, height }));
  }
}

/** The first unpaid withdrawal that matches the payment. All unpaid ones have numbers in [`first`, `count`). */
function withdrawalFor(
  records: Records,
  payment: Payment,
  { first, count }: { readonly first: bigint; readonly count: bigint },
): IndexedWithdrawal | undefined {
  const [min, max] = [BigInt(payment.numbers[0]), BigInt(payment.numbers[1])];
  for (let number = min > first ? min : first; number <= max && number < count; number++) {
    const due = records.get(recordNames.due(number)) && withdrawalIn(records, number);
    if (due && fits(records, payment, due)) return due;
  }
  return undefined;
}

export function fits(records: Records, payment: Payment, withdrawal: IndexedWithdrawal): boolean {
  const { script, satoshis, numbers, isUnmarked } = payment;
  if (!isWithin(withdrawal.number, numbers) || script !== toHex(withdrawal.script)) return false;
  if (isUnmarked && isWithin(withdrawal.satoshis, satoshis)) return true;
  return isWithin(withdrawal.satoshis - consolidationFeesOf(records, withdrawal), satoshis);
}

/** What the confirmed consolidations for this withdrawal have cost. It is taken from its payment. */
export function consolidationFeesOf(records: Records, withdrawal: Withdrawal): bigint {
  const fees = Array.from(records.list(recordNames.consolidationFee(withdrawal.number, "")), ([, value]) =>
    decodeJson<ConsolidationFee>(value),
  );
  return fees.reduce(
    (sum, fee) => (fee.fingerprint === fingerprintOf(withdrawal) ? sum + BigInt(fee.satoshis) : sum),
    0n,
  );
}

/** The fees of consolidations for withdrawals that are still due. The bridge has paid them, and owes that much less. */
export function advancedFees(records: Records): bigint {
  const numbers = new Set(Array.from(records.list("merge-fee/"), ([name]) => numberOf(name.split("/", 2).join("/"))));
  return [...numbers].reduce((sum, number) => {
    const due = records.get(recordNames.due(number)) && withdrawalIn(records, number);
    return due ? sum + consolidationFeesOf(records, due) : sum;
  }, 0n);
}
