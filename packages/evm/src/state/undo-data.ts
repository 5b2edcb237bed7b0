/**
 * The undo data of a block: the state's rows that it replaced, packed into up to 64 buckets. A separate entry for each
 * row would double what a block writes, and each would have to be deleted later. To look up a row, only its bucket is
 * read.
 */
import { EMPTY } from "../bytes/bytes.ts";
import type { Bytes } from "../types.ts";
import { readRowKey, rowKeyBytes, writeRowKey } from "./keys.ts";
import type { RowKey } from "./rows.ts";

/** The row is undefined if the block added it. */
export type UndoRow = readonly [key: RowKey, row: Bytes | undefined];

/** Returns a row's bucket. Keys end in digits of hashes or trie paths, so rows are spread evenly. */
export function bucketOf(key: RowKey): number {
  return ((key.charCodeAt(key.length - 1) & 7) << 3) | (key.charCodeAt(key.length - 2) & 7);
}

/** Each row consists of the key's length, the key, the row's length and the row. */
export function packRows(rows: readonly UndoRow[]): ReadonlyMap<number, Bytes> {
  const buckets = new Map<number, UndoRow[]>();
  for (const row of rows) {
    const number = bucketOf(row[0]);
    const bucket = buckets.get(number);
    if (bucket) bucket.push(row);
    else buckets.set(number, [row]);
  }
  return new Map(Array.from(buckets, ([number, bucket]) => [number, packBucket(bucket)]));
}

function packBucket(rows: readonly UndoRow[]): Bytes {
  // A key has at most as many bytes as characters.
  const packed = Buffer.allocUnsafe(rows.reduce((sum, [key, row = EMPTY]) => sum + 5 + key.length + row.length, 0));
  let at = 0;
  for (const [key, row = EMPTY] of rows) {
    const keyEnd = writeRowKey(key, packed, at + 1);
    packed[at] = keyEnd - at - 1;
    packed.set(row, packed.writeUInt32BE(row.length, keyEnd));
    at = keyEnd + 4 + row.length;
  }
  return packed.subarray(0, at);
}

/** Returns the replaced row. Empty if the block added the row, and undefined if the block did not change it. */
export function findRow(bucket: Bytes, key: RowKey): Bytes | undefined {
  const encodedKey = rowKeyBytes(key);
  const buffer = Buffer.from(bucket.buffer, bucket.byteOffset, bucket.length);
  for (let at = 0; at < buffer.length;) {
    const rowAt = at + 1 + (buffer[at] as number);
    const end = rowAt + 4 + buffer.readUInt32BE(rowAt);
    if (buffer[at] === encodedKey.length && buffer.compare(encodedKey, 0, encodedKey.length, at + 1, rowAt) === 0)
      return new Uint8Array(bucket.buffer, bucket.byteOffset + rowAt + 4, end - rowAt - 4);
    at = end;
  }
  return undefined;
}

export function* unpackRows(bucket: Bytes): Generator<UndoRow> {
  const buffer = Buffer.from(bucket.buffer, bucket.byteOffset, bucket.length);
  for (let at = 0; at < buffer.length;) {
    const rowAt = at + 1 + (buffer[at] as number);
    const end = rowAt + 4 + buffer.readUInt32BE(rowAt);
    yield [
      readRowKey(buffer, at + 1, rowAt),
      end === rowAt + 4 ? undefined : new Uint8Array(buffer.subarray(rowAt + 4, end)),
    ];
    at = end;
  }
}
