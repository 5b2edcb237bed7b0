/** How far the bridge has come with the rollup's withdrawals. Any sequencer can tell. */
import { type Bytes, decodeRlp, EMPTY, encodeRlp, type StateReader, toInteger } from "@coracle/evm";
import { recordNames } from "../records/names.ts";
import type { RecordChange, Records } from "../records/records.ts";
import { decodePayout } from "./payout.ts";
import { WITHDRAWALS_ADDRESS } from "./withdrawals.ts";

/** The next withdrawal to pay, and the height of the rollup from which to search for it. */
export interface Next {
  readonly number: bigint;
  readonly height: bigint;
}

export function nextIn(records: Records): Next {
  const found = records.get(recordNames.nextWithdrawal);
  if (!found) return { number: 0n, height: 1n };
  const [number, height] = (decodeRlp(found) as readonly Bytes[]).map(toInteger);
  return { number: number as bigint, height: height as bigint };
}

export const nextChange = ({ number, height }: Next): RecordChange => [
  recordNames.nextWithdrawal,
  encodeRlp([number, height]),
];

/** The number of withdrawals so far, which is the contract's first slot. */
export const withdrawalCount = (state: StateReader): bigint =>
  toInteger(state.storage(WITHDRAWALS_ADDRESS, new Uint8Array(32)) ?? EMPTY);

/** How many of the last payouts are checked. Usually only one is open, but Bitcoin may undo the blocks of several. */
const MAX_OPEN = 16;

/** The last payouts with their names, newest first. */
export const lastPayouts = (records: Records) =>
  Array.from(records.list("payout/", { isReversed: true, limit: MAX_OPEN }), ([name, value]) => ({
    name,
    ...decodePayout(value),
    isUndone: records.get(recordNames.undone(name)) !== undefined,
  }));

/**
 * The height of the oldest block with a withdrawal that the bridge may still have to read: one that is in no payout, or
 * in one that Bitcoin could undo. Undefined if there is none.
 */
export function firstNeededHeight(records: Records, state: StateReader): bigint | undefined {
  const next = nextIn(records);
  // The records forget a coin once its spending is final.
  const open = lastPayouts(records).filter(
    ({ spends, isUndone }) =>
      isUndone || spends.length === 0 || spends.some((outpoint) => records.get(recordNames.coin(outpoint))),
  );
  const heights = [...open, ...(withdrawalCount(state) > next.number ? [next] : [])].map(({ height }) => height);
  return heights.length === 0 ? undefined : heights.reduce((a, b) => (a < b ? a : b));
}

/** The number of withdrawals that are neither paid with enough confirmations nor returned. */
export function countWaiting(records: Records, state: StateReader, unspent: ReadonlySet<string>): number {
  const open = lastPayouts(records).filter(
    ({ spends, isUndone }) => isUndone || spends.length === 0 || spends.some((outpoint) => unspent.has(outpoint)),
  );
  return open.reduce(
    (sum, { numbers }) => sum + numbers.length,
    Number(withdrawalCount(state) - nextIn(records).number),
  );
}
