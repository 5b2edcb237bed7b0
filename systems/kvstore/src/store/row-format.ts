/**
 * The binary format of the in-memory rows of a RowLog (row-log.ts), also for transfer to other threads. A log is stored
 * in buffers ("parts") of `PART_BYTES`.
 *
 *     (length of the key (varint) | 0 for removed, or 1 + length of the stored value (varint) | key | stored value)*
 *
 * A row's position is the number of its part times `PART_BYTES`, plus its offset in the part. A row that is longer than a
 * part gets a part of its own.
 *
 * A resizable row has room for a string of `RESIZABLE_BYTES`, whose length changes in place. Its second length always
 * takes three bytes, which no other row's length below 2^14 does.
 */
import { type Span, varintAt, varintEnd } from "./bytes.ts";
import { Views } from "./views.ts";

export const PART_BITS = 18;
export const PART_BYTES = 1 << PART_BITS;

export interface Part<Bytes extends Uint8Array = Buffer<ArrayBuffer>> {
  readonly bytes: Bytes;
  usedBytes: number;
  /** Bytes of rows that were replaced. */
  staleBytes: number;
}

/** A whole log in which no row was forgotten. */
export interface RowImage {
  readonly parts: readonly Part<Uint8Array<ArrayBuffer>>[];
  readonly table: Int32Array<ArrayBuffer>;
  readonly count: number;
}

export const copyOfImage = ({ parts, table, count }: RowImage): RowImage => ({
  parts: parts.map((part) => ({ ...part, bytes: new Uint8Array(part.bytes.subarray(0, part.usedBytes)) })),
  table: table.slice(),
  count,
});

export function writeResizableMark(bytes: Buffer, mark: number, at: number): void {
  bytes[at] = 0x80 | (mark & 0x7f);
  bytes[at + 1] = 0x80 | (mark >>> 7);
  bytes[at + 2] = 0;
}

export const isResizableAt = (bytes: Buffer, markAt: number): boolean =>
  (bytes[markAt] as number) >= 0x80 && (bytes[markAt + 1] as number) >= 0x80 && bytes[markAt + 2] === 0;

/** The copy for the thread that writes to LMDB. */
export interface RowCopy {
  readonly parts: readonly Uint8Array<ArrayBuffer>[];
  readonly positions: Int32Array<ArrayBuffer>;
}

export interface ChangedRow {
  readonly key: Buffer;
  /** Undefined for a removal. */
  readonly stored: Buffer | undefined;
}

/** The newest row of each key, in key order. The rows are views of the copy. */
export function* newestRows({ parts, positions }: RowCopy): Generator<ChangedRow> {
  const views = parts.map((part) => new Views(part));
  for (const position of inKeyOrder(views, positions)) {
    const part = views[position >>> PART_BITS] as Views;
    const at = position & (PART_BYTES - 1);
    const markAt = varintEnd(part.bytes, at);
    const keyAt = varintEnd(part.bytes, markAt);
    const keyLength = varintAt(part.bytes, at);
    const mark = varintAt(part.bytes, markAt);
    yield { key: part.of(keyAt, keyLength), stored: mark === 0 ? undefined : part.of(keyAt + keyLength, mark - 1) };
  }
}

function inKeyOrder(parts: readonly Views[], positions: Int32Array): Int32Array {
  const partOf = (position: number): Buffer => (parts[position >>> PART_BITS] as Views).bytes;
  const asSet = positions.toSorted();
  const followsLast = (position: number, i: number): boolean => {
    const last = asSet[i - 1] as number;
    return isBefore(partOf(last), last & (PART_BYTES - 1), partOf(position), position & (PART_BYTES - 1));
  };
  // A move of slots and a restore set their rows in key order.
  if (asSet.every((position, i) => i === 0 || followsLast(position, i))) return asSet;
  const ids = Array.from(asSet, (position) => idIn(partOf(position), position & (PART_BYTES - 1)));
  const indexes = ids.map((_, index) => index).sort((a, b) => ((ids[a] as string) < (ids[b] as string) ? -1 : 1));
  return asSet.map((_, i) => asSet[indexes[i] as number] as number);
}

/** Whether the key of the first row sorts before that of the second. */
function isBefore(first: Buffer, firstAt: number, second: Buffer, secondAt: number): boolean {
  const firstLength = varintAt(first, firstAt);
  const secondLength = varintAt(second, secondAt);
  const firstKeyAt = varintEnd(first, varintEnd(first, firstAt));
  const secondKeyAt = varintEnd(second, varintEnd(second, secondAt));
  for (let i = 0; i < firstLength && i < secondLength; i++) {
    const difference = (first[firstKeyAt + i] as number) - (second[secondKeyAt + i] as number);
    if (difference !== 0) return difference < 0;
  }
  return firstLength < secondLength;
}

/** The keys of all rows, as views, in no order. */
export function* keysIn({ parts, table }: RowImage): Generator<Buffer> {
  const buffers = parts.map(({ bytes }) => Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length));
  for (let at = 1; at < table.length; at += 2) {
    const position = (table[at] as number) - 1;
    if (position >= 0) yield keyIn(buffers[position >>> PART_BITS] as Buffer, position & (PART_BYTES - 1));
  }
}

export function keyIn(bytes: Buffer, at: number): Buffer {
  const start = varintEnd(bytes, varintEnd(bytes, at));
  return bytes.subarray(start, start + varintAt(bytes, at));
}

export function idIn(bytes: Buffer, at: number): string {
  const start = varintEnd(bytes, varintEnd(bytes, at));
  return bytes.toString("latin1", start, start + varintAt(bytes, at));
}

export function storedIn(bytes: Buffer, at: number, skipped = 0): Buffer | undefined {
  const span = spanIn(bytes, at, skipped);
  return span && bytes.subarray(span.start, span.end);
}

export function spanIn(bytes: Buffer, at: number, skipped: number): Span | undefined {
  const markAt = varintEnd(bytes, at);
  const mark = varintAt(bytes, markAt);
  if (mark === 0) return undefined;
  const start = varintEnd(bytes, markAt) + varintAt(bytes, at);
  return { bytes, start: start + skipped, end: start + mark - 1 };
}
