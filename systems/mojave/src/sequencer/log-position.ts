/**
 * Stores the position of the last applied log entry. It is in the same key-value store as the data, so that one
 * transaction writes both.
 */
import { type Bytes, decodeRlp, encodeRlp, toInteger } from "@coracle/evm";
import type { Position } from "@coracle/lease-log";
import type { Records } from "../records/records.ts";

/** Records that each sequencer has for itself. No command changes them. */
export const localRecordNames = {
  /** The last entry whose changes are in the records. */
  recorded: "log/recorded",
  /** The last entry whose effects were all on disk when this was written. */
  flushed: "log/flushed",
  /** The transactions that were waiting when `flushed` was written. */
  pool: "log/pool",
} as const;

export const ORIGIN: Position = { epoch: 0, index: 0 };

export const encodePosition = ({ epoch, index }: Position): Bytes => encodeRlp([epoch, index]);

export function positionIn(records: Pick<Records, "get">, name: string): Position {
  const found = records.get(name);
  if (!found) return ORIGIN;
  const [epoch, index] = decodeRlp(found) as [Bytes, Bytes];
  return { epoch: Number(toInteger(epoch)), index: Number(toInteger(index)) };
}
