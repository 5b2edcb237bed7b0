/** Ids of stream entries: milliseconds and a sequence number, 64 bits each, in one bigint that sorts by both. */
import { allocate, copyInto } from "../../../buffers.ts";

export type Id = bigint;

const HALF = 64n;
const MAX_HALF = 2n ** HALF - 1n;
export const FIRST_ID: Id = 0n;
export const LAST_ID: Id = 2n ** 128n - 1n;
export const ID_BYTES = 16;

export const idOf = (ms: bigint, sequence: bigint): Id => (ms << HALF) | sequence;
export const msOf = (id: Id): bigint => id >> HALF;
export const sequenceOf = (id: Id): bigint => id & MAX_HALF;
export const textOfId = (id: Id): string => `${msOf(id)}-${sequenceOf(id)}`;

/** Longer texts are not ids. */
const MAX_TEXT = 127;
/** Like Redis, this accepts blanks and a plus before a number. */
const ID = /^[\t-\r ]*\+?(\d+)(?:-[\t-\r ]*\+?(\d+))?$/;

/** Parses `ms-sequence`, or `ms` alone. Undefined for an invalid id. */
export function parseId(text: string, defaultSequence: bigint): Id | undefined {
  const [, ms, sequence] = (text.length <= MAX_TEXT && ID.exec(text)) || [];
  if (ms === undefined) return undefined;
  const [high, low] = [BigInt(ms), sequence === undefined ? defaultSequence : BigInt(sequence)];
  return high > MAX_HALF || low > MAX_HALF ? undefined : idOf(high, low);
}

export function idBytes(id: Id): Buffer {
  const bytes = allocate(ID_BYTES);
  writeId(bytes, id, 0);
  return bytes;
}

/** Converts between an id and its bytes. A DataView does this several times faster than Buffer's methods. */
const SCRATCH = new Uint8Array(ID_BYTES);
const HALVES = new DataView(SCRATCH.buffer);

export function writeId(target: Buffer, id: Id, offset: number): void {
  HALVES.setBigUint64(0, msOf(id));
  HALVES.setBigUint64(8, id);
  copyInto(target, SCRATCH, offset);
}

export function idIn(bytes: Buffer, at = 0): Id {
  for (let i = 0; i < ID_BYTES; i++) SCRATCH[i] = bytes[at + i] as number;
  return idOf(HALVES.getBigUint64(0), HALVES.getBigUint64(8));
}
