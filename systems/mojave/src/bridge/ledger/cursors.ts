/** The bridge's cursors in the rollup's sequence of withdrawals, and the oldest block that it still needs. */
import { type Bytes, decodeRlp, EMPTY, encodeRlp, type StateReader, toInteger } from "@coracle/evm";
import { recordNames } from "../../records/names.ts";
import type { Records } from "../../records/records.ts";
import { WITHDRAWALS_ADDRESS } from "../withdrawals/withdrawals.ts";
import { pendingPayouts } from "./payout.ts";

/** The number of a withdrawal, and the height of the rollup from which to search for it. */
export interface WithdrawalCursor {
  readonly number: bigint;
  readonly height: bigint;
}

/** The number of withdrawals so far, which is the contract's first slot. */
export const withdrawalCount = (state: StateReader): bigint =>
  toInteger(state.storage(WITHDRAWALS_ADDRESS, new Uint8Array(32)) ?? EMPTY);

export const encodeCursor = ({ number, height }: WithdrawalCursor): Bytes => encodeRlp([number, height]);

function decodeCursor(found: Bytes | undefined): WithdrawalCursor {
  const [number = 0n, height = 1n] = found ? (decodeRlp(found) as readonly Bytes[]).map(toInteger) : [];
  return { number, height };
}

/**
 * The withdrawal at which a leader of an earlier version would resume paying. It must stay ahead of every withdrawal
 * that this version has signed a payout for, or that one would be paid twice.
 */
export const legacyCursorIn = (records: Records): WithdrawalCursor =>
  decodeCursor(records.get(recordNames.nextWithdrawal));

export const legacyCursorChange = (cursor: WithdrawalCursor) =>
  [recordNames.nextWithdrawal, encodeCursor(cursor)] as const;

/** The first withdrawal that has no record yet. */
export const nextIndexed = (records: Records): WithdrawalCursor => decodeCursor(records.get(recordNames.nextIndexed));

/** The height of the oldest block with a withdrawal that a leader may still have to read. Undefined if there is none. */
export function firstNeededHeight(records: Records, state: StateReader): bigint | undefined {
  const count = withdrawalCount(state);
  // An earlier version may have lost any withdrawal that it began to pay. So index each before its block is pruned.
  const cursors = [legacyCursorIn(records), ...(records.get(recordNames.bridgeLocator) ? [nextIndexed(records)] : [])];
  const heights = [...cursors.filter(({ number }) => number < count), ...pendingPayouts(records)].map(
    ({ height }) => height,
  );
  return heights.length === 0 ? undefined : heights.reduce((a, b) => (a < b ? a : b));
}
