/**
 * Derives the totals and the ends of withdrawals from what earlier versions record: coins, payouts, credits and advances.
 * This runs again if such a version has led in between, as it may during a rolling upgrade, and is safe to interrupt.
 */
import { type Bytes, decodeRlp, toHex, toInteger } from "@coracle/evm";
import { outpointOf, readTransaction } from "../bitcoin/block.ts";
import { numberOf, recordNames } from "../records/names.ts";
import { COINS, coinAt, decodeCoin, FINAL_AFTER, isUnspent } from "./coins.ts";
import type { Context } from "./context.ts";
import { decodeCredit, origins } from "./credits.ts";
import { Draft, encodeJson, PRESENT, walk } from "./ledger.ts";
import { matchPayments, rangeOf } from "./payments.ts";
import { decodePayout, dropPayout, heightRead, markPending, type Payout } from "./payout.ts";
import { nextIn } from "./progress.ts";
import { dueIn, end, endingOf, putDue, reopen } from "./queue.ts";

const MAX_CHANGES = 2_000;
/** A payout may have thousands of inputs. */
const PAYOUTS_AT_ONCE = 10;

export async function upgradeRecords(context: Pick<Context, "records" | "record" | "rollup" | "pause">): Promise<void> {
  const { records, record, rollup } = context;
  const draft = new Draft(records);
  const pause = () => (draft.size > MAX_CHANGES ? record(draft.takePart()) : context.pause());
  const source = { records, pause };
  let lacking = draft.totals.owed - draft.totals.held;
  await walk(source, "payout/", (name, value) => takePayout(draft, name, decodePayout(value)), PAYOUTS_AT_ONCE);
  await walk(source, "credit/", (name, value) => {
    const { origin, source: number } = decodeCredit(value);
    if (origin === origins.returned) end(draft, BigInt(number), { state: "returned", credit: String(numberOf(name)) });
  });
  // From here on all is written at once, since the totals depend on it.
  const last = { records: draft, pause: context.pause };
  await walk(last, recordNames.advance(""), (name, value) => {
    lacking += takeAdvance(draft, name, value, rollup.count());
  });
  let [held, due] = [0n, 0n];
  await walk(last, COINS, (name, value) => {
    const coin = decodeCoin(name, value);
    if (coin.spentAt === undefined) held += coin.satoshis;
    else draft.set(recordNames.spent(coin.spentAt, coin.outpoint), PRESENT);
  });
  const taken = nextIn(records).number;
  await walk(last, "due/", (name) => {
    const number = numberOf(name);
    if (number < taken) putDue(draft, number, { ...dueIn(draft, number), wasSigned: true });
    due++;
  });
  Object.assign(draft.totals, { held, due, owed: held + lacking });
  matchPayments(draft);
  await record(draft.changes());
}

function takePayout(draft: Draft, name: string, payout: Payout): void {
  const { numbers, spends } = payout;
  const { id, inputs, outputs } = readTransaction(payout.transaction);
  const coins = spends.flatMap((outpoint) => coinAt(draft, outpoint) ?? []);
  const since = draft.get(recordNames.pending(name));
  // Without its coins, Bitcoin has undone them, unless they were spent so long ago that they are forgotten.
  const isRecent = since !== undefined && heightRead(draft) - Number(toInteger(since)) <= FINAL_AFTER;
  const wasPending = draft.delete(recordNames.undone(name)) || isRecent;
  if (spends.length === 0 || coins.some(isUnspent) || (wasPending && coins.length === 0)) {
    for (const number of numbers) reopen(draft, number);
    if (spends.length === 0) dropPayout(draft, name, inputs.map(outpointOf));
    else markPending(draft, name);
    return;
  }
  draft.delete(recordNames.pending(name));
  // The record may have another version than the one that was confirmed. Its change tells.
  const transaction = coinAt(draft, outpointOf({ txid: id, index: outputs.length - 1 })) && id;
  for (const number of numbers) if (!endingOf(draft, number)) end(draft, number, { state: "paid", transaction });
  if (coins[0]?.spentAt) draft.set(recordNames.mined(coins[0].spentAt, name), PRESENT);
}

/** An advance is a payment that no payout explained. Returns its amount if it counts for no withdrawal yet. */
function takeAdvance(draft: Draft, name: string, value: Bytes, count: bigint): bigint {
  const outpoint = name.slice(recordNames.advance("").length);
  const [script, ...numbers] = decodeRlp(value) as [Bytes, ...Bytes[]];
  const [min, max, , next] = numbers.map(toInteger) as [bigint, bigint, bigint, bigint];
  if (next > 0n) {
    end(draft, next - 1n, { state: "paid", transaction: outpoint.slice(0, 64) });
    return 0n;
  }
  const payment = { script: toHex(script), satoshis: rangeOf(min, max), numbers: rangeOf(0n, count - 1n) };
  draft.set(recordNames.unmatched(outpoint), encodeJson(payment));
  draft.delete(name);
  return max;
}
