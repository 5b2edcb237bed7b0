/**
 * Migrates the bridge's database: derives its totals and the outcomes of withdrawals from what earlier versions store,
 * which is UTXOs, payouts, mints and "advances" (payments that matched no payout). This runs again if such a version
 * has led in between, as it may during a rolling upgrade, and is safe to interrupt. What they say was paid stays
 * unchecked until `rescan.ts` has asked Bitcoin.
 */
import { type Bytes, decodeRlp, fromInteger, toHex, toInteger } from "@coracle/evm";
import { outpointOf, readTransaction } from "../../bitcoin/block.ts";
import { decodeMint, origins } from "../../records/mints.ts";
import { numberOf, recordNames } from "../../records/names.ts";
import type { BridgeContext } from "../context.ts";
import { COINS, coinAt, decodeCoin, FINAL_AFTER, isUnspent, putCoin, sumOf } from "../ledger/coins.ts";
import { legacyCursorIn } from "../ledger/cursors.ts";
import { Draft, encodeJson, PRESENT, walk } from "../ledger/draft.ts";
import { applyConsolidation, matchPayments, rangeOf, undoSpend } from "../ledger/payments.ts";
import {
  decodePayout,
  dropPayout,
  markPending,
  type NamedPayout,
  PAYOUTS_AT_ONCE,
  PENDING,
  pendingSince,
  scannedHeight,
} from "../ledger/payout.ts";
import { dueIn, endWithdrawal, outcomeOf, putDue, reopenWithdrawal } from "../ledger/withdrawal-queue.ts";
import { payoutTagIn } from "../withdrawals/payout-tag.ts";
import { beginRescan } from "./rescan.ts";

const MAX_CHANGES = 2_000;

export async function upgradeRecords(
  context: Pick<BridgeContext, "records" | "record" | "rollup" | "yieldNow">,
): Promise<void> {
  const { records, record, rollup } = context;
  const draft = new Draft(records);
  const yieldNow = () => (draft.size > MAX_CHANGES ? record(draft.drainChanges()) : context.yieldNow());
  const source = { records, yieldNow };
  let shortfall = draft.totals.owed - draft.totals.held;
  await walk(source, "mined/", (name) => markMinedAsPending(draft, name));
  await walk(
    source,
    "payout/",
    (name, value) => migratePayout(draft, { name, ...decodePayout(value) }),
    PAYOUTS_AT_ONCE,
  );
  // An earlier version may have deleted a payout. A later payout with the same record name must not count as pending.
  await walk(
    { records: draft, yieldNow },
    PENDING,
    (name) => draft.get(name.slice(PENDING.length)) ?? draft.delete(name),
  );
  await walk(source, "credit/", (name, value) => {
    const { origin, source: number } = decodeMint(value);
    if (origin === origins.returned)
      endWithdrawal(draft, BigInt(number), { state: "returned", credit: String(numberOf(name)) });
  });
  // From here on all is written at once, since the totals depend on it.
  const singleWrite = { records: draft, yieldNow: context.yieldNow };
  await walk(singleWrite, recordNames.advance(""), (name, value) => {
    shortfall += migrateAdvance(draft, name, value, rollup.count());
  });
  let [held, due] = [0n, 0n];
  await walk(singleWrite, COINS, (name, value) => {
    const coin = decodeCoin(name, value);
    if (coin.spentAt === undefined) held += coin.satoshis;
    else draft.set(recordNames.spent(coin.spentAt, coin.outpoint), PRESENT);
  });
  const legacyCursor = legacyCursorIn(records).number;
  await walk(singleWrite, "due/", (name) => {
    const number = numberOf(name);
    if (number < legacyCursor) putDue(draft, number, { ...dueIn(draft, number), wasSigned: true });
    due++;
  });
  Object.assign(draft.totals, { held, due, owed: held + shortfall });
  matchPayments(draft);
  if (records.get(recordNames.bridgeLocator)) draft.set(recordNames.bridgeUpgraded, PRESENT);
  await beginRescan(draft, context.yieldNow);
  await record(draft.changes());
}

/** An earlier version may have followed a reorganisation that undid this payout, or moved it to another height. */
function markMinedAsPending(draft: Draft, name: string): void {
  const [, height, ...payout] = name.split("/");
  draft.delete(name);
  if (isRecent(draft, Number(height)))
    draft.set(recordNames.pending(payout.join("/")), fromInteger(BigInt(Number(height))));
}

/** Whether this height is recent enough that the records of coins spent near it still exist. */
const isRecent = (draft: Draft, height: number | undefined): boolean =>
  height !== undefined && scannedHeight(draft) - height <= FINAL_AFTER / 2;

function migratePayout(draft: Draft, payout: NamedPayout): void {
  const { name, numbers, spends } = payout;
  const signed = readTransaction(payout.transaction);
  const { id, inputs, outputs } = signed;
  const coins = spends.flatMap((outpoint) => coinAt(draft, outpoint) ?? []);
  // If its coins have no records, a reorganisation has removed them, unless they were spent long ago and pruned.
  const wasPending = draft.delete(recordNames.undone(name)) || isRecent(draft, pendingSince(draft, name));
  // The payout is unconfirmed: abandoned (no `spends`), or its coins are unspent or gone.
  if (spends.length === 0 || coins.some(isUnspent) || (wasPending && coins.length === 0)) {
    undoSpend(draft, payout);
    for (const number of numbers) reopenWithdrawal(draft, number);
    // Payments that no withdrawal waits for are not sent again.
    if (spends.length === 0 || (numbers.length === 0 && outputs.length > 1))
      dropPayout(draft, name, inputs.map(outpointOf));
    else markPending(draft, name);
    return;
  }
  draft.delete(recordNames.pending(name));
  // Another fee version may have been confirmed. This one was if its change output is among the bridge's coins.
  const change = coinAt(draft, outpointOf({ txid: id, index: outputs.length - 1 }));
  // An earlier version that reads the block does not mark the change as the anchor, which the next payout must spend.
  if (isUnspent(change) && payoutTagIn(signed)) putCoin(draft, { ...change, isAnchor: true });
  for (const number of numbers) markPaidUnchecked(draft, number, change && id);
  if (change && outputs.length === 1 && coins.length === inputs.length)
    applyConsolidation(draft, name, signed, sumOf(coins) - change.satoshis);
  if (coins[0]?.spentAt) draft.set(recordNames.mined(coins[0].spentAt, name), PRESENT);
}

function markPaidUnchecked(draft: Draft, number: bigint, transaction: string | undefined): void {
  if (!outcomeOf(draft, number)) endWithdrawal(draft, number, { state: "paid", transaction, isUnchecked: true });
}

/** An advance is a payment that no payout explained. Returns its amount if it matches no withdrawal yet, else 0. */
function migrateAdvance(draft: Draft, name: string, value: Bytes, count: bigint): bigint {
  const outpoint = name.slice(recordNames.advance("").length);
  const [script, ...numbers] = decodeRlp(value) as [Bytes, ...Bytes[]];
  const [min, max, , next] = numbers.map(toInteger) as [bigint, bigint, bigint, bigint];
  // `next` is the number of the withdrawal that it has paid, plus one.
  if (next > 0n) {
    markPaidUnchecked(draft, next - 1n, outpoint.slice(0, 64));
    return 0n;
  }
  const payment = { script: toHex(script), satoshis: rangeOf(min, max), numbers: rangeOf(0n, count - 1n) };
  draft.set(recordNames.unmatched(outpoint), encodeJson({ ...payment, isUnmarked: true }));
  draft.delete(name);
  return max;
}
