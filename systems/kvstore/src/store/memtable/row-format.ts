/**
 * Encodes and decodes the rows of a RowLog (row-log.ts), the append-only in-memory log of recent writes. Other threads
 * read the same bytes. The rows lie back to back in chunks of up to `CHUNK_BYTES`:
 *
 *     key length (varint) | value size (varint) | key | stored value
 *
 * The value size is the value's length plus 1, or 0 for a tombstone (a deleted key). A row's position is its chunk's
 * index times `CHUNK_BYTES`, plus its offset (`at`) in the chunk. A row longer than a chunk gets a chunk of its own.
 *
 * A resizable row reserves `RESIZABLE_BYTES`, so that its value can grow in place. It is recognized by its value size,
 * which is padded to three bytes that end in 0. No ordinary varint ends that way.
 */
import { type Span, varintAt, varintEnd } from "../encoding/bytes.ts";

export const CHUNK_BITS = 18;
export const CHUNK_BYTES = 1 << CHUNK_BITS;
/** The room that a resizable row reserves: the capacity of a B-tree leaf (collections/runs.ts). */
export const RESIZABLE_BYTES = 2048;
export const PADDED_SIZE_BYTES = 3;

export interface Chunk<Bytes extends Uint8Array = Buffer<ArrayBuffer>> {
  readonly bytes: Bytes;
  usedBytes: number;
  /** Bytes of rows that were replaced. */
  staleBytes: number;
}

/** A RowLog's buffers, for another thread. */
export interface RowImage {
  /** The chunks. */
  readonly parts: readonly Chunk<Uint8Array<ArrayBuffer>>[];
  /** The hash table, two numbers per slot: the key's hash, then its newest row's position plus 1 (0: a free slot). */
  readonly table: Int32Array<ArrayBuffer>;
  readonly count: number;
}

export const copyOfImage = ({ parts: chunks, table, count }: RowImage): RowImage => ({
  parts: chunks.map((chunk) => ({ ...chunk, bytes: new Uint8Array(chunk.bytes.subarray(0, chunk.usedBytes)) })),
  table: table.slice(),
  count,
});

export function writePaddedSize(bytes: Buffer, valueSize: number, at: number): void {
  bytes[at] = 0x80 | (valueSize & 0x7f);
  bytes[at + 1] = 0x80 | (valueSize >>> 7);
  bytes[at + 2] = 0;
}

export const isResizableAt = (bytes: Buffer, valueSizeAt: number): boolean =>
  (bytes[valueSizeAt] as number) >= 0x80 && (bytes[valueSizeAt + 1] as number) >= 0x80 && bytes[valueSizeAt + 2] === 0;

/** A RowLog's current rows, in no order. */
export interface RowList {
  /** The chunks. */
  readonly parts: readonly Uint8Array[];
  readonly positions: Int32Array<ArrayBuffer>;
}

export interface ChangedRow {
  readonly key: Buffer;
  /** Undefined for a tombstone. */
  readonly stored: Buffer | undefined;
}

/** The keys of all rows, as views, in no order. */
export function* keysIn({ parts: chunks, table }: RowImage): Generator<Buffer> {
  const buffers = chunks.map(({ bytes }) => Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length));
  for (let at = 1; at < table.length; at += 2) {
    const position = (table[at] as number) - 1;
    if (position >= 0) yield keyIn(buffers[position >>> CHUNK_BITS] as Buffer, position & (CHUNK_BYTES - 1));
  }
}

export const keyStartIn = (bytes: Buffer, at: number): number => varintEnd(bytes, varintEnd(bytes, at));

export function keyIn(bytes: Buffer, at: number): Buffer {
  const start = keyStartIn(bytes, at);
  return bytes.subarray(start, start + varintAt(bytes, at));
}

export function hasKeyAt(bytes: Buffer, at: number, key: Uint8Array): boolean {
  const { length } = key;
  if (varintAt(bytes, at) !== length) return false;
  const start = keyStartIn(bytes, at);
  for (let i = 0; i < length; i++) if (bytes[start + i] !== key[i]) return false;
  return true;
}

/** The bytes that the row takes in its chunk. */
export function rowLengthAt(bytes: Buffer, at: number): number {
  const valueSizeAt = varintEnd(bytes, at);
  const storedBytes = isResizableAt(bytes, valueSizeAt)
    ? RESIZABLE_BYTES + 1
    : Math.max(0, varintAt(bytes, valueSizeAt) - 1);
  return varintEnd(bytes, valueSizeAt) - at + varintAt(bytes, at) + storedBytes;
}

export function keyTextIn(bytes: Buffer, at: number): string {
  const start = keyStartIn(bytes, at);
  return bytes.toString("latin1", start, start + varintAt(bytes, at));
}

export function valueSpanIn(bytes: Buffer, at: number, skipped: number): Span | undefined {
  const valueSizeAt = varintEnd(bytes, at);
  const valueSize = varintAt(bytes, valueSizeAt);
  if (valueSize === 0) return undefined;
  const start = varintEnd(bytes, valueSizeAt) + varintAt(bytes, at);
  return { bytes, start: start + skipped, end: start + valueSize - 1 };
}
