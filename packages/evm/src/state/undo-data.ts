/**
 * The undo data of a block: the state's rows that it replaced, packed into up to 64 buckets. A separate entry for each
 * row would double what a block writes, and each would have to be deleted later. To look up a row, only its bucket is
 * read.
 */
import { EMPTY } from "../bytes/bytes.ts";
import type { Bytes } from "../types.ts";
import { MAX_KEY_BYTES, readRowKey, writeRowKey } from "./keys.ts";
import type { RowKey } from "./rows.ts";

/** The row is undefined if the block added it. */
export type UndoRow = readonly [key: RowKey, row: Bytes | undefined];

/** Returns a row's bucket. Keys end in digits of hashes or trie paths, so rows are spread evenly. */
export function bucketOf(key: RowKey): number {
  return ((key.charCodeAt(key.length - 1) & 7) << 3) | (key.charCodeAt(key.length - 2) & 7);
}

const scratch = Buffer.alloc(MAX_KEY_BYTES);

/** Each row consists of the key's length, the key, the row's length and the row. */
export function packRows(rows: readonly UndoRow[]): ReadonlyMap<number, Bytes> {
  const buckets = new Map<number, Uint8Array[]>();
  for (const [key, row = EMPTY] of rows) {
    const keySize = writeRowKey(key, scratch, 0);
    const entry = Buffer.allocUnsafe(1 + keySize + 4 + row.length);
    entry[0] = keySize;
    scratch.copy(entry, 1, 0, keySize);
    entry.writeUInt32BE(row.length, 1 + keySize);
    entry.set(row, 5 + keySize);
    const bucket = buckets.get(bucketOf(key));
    if (bucket) bucket.push(entry);
    else buckets.set(bucketOf(key), [entry]);
  }
  return new Map(Array.from(buckets, ([number, entries]) => [number, Buffer.concat(entries)]));
}

/** Returns the replaced row. Empty if the block added the row, and undefined if the block did not change it. */
export function findRow(bucket: Bytes, key: RowKey): Bytes | undefined {
  const encodedKey = scratch.subarray(0, writeRowKey(key, scratch, 0));
  const buffer = Buffer.from(bucket.buffer, bucket.byteOffset, bucket.length);
  for (let at = 0; at < buffer.length; ) {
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
  for (let at = 0; at < buffer.length; ) {
    const rowAt = at + 1 + (buffer[at] as number);
    const end = rowAt + 4 + buffer.readUInt32BE(rowAt);
    yield [
      readRowKey(buffer, at + 1, rowAt),
      end === rowAt + 4 ? undefined : new Uint8Array(buffer.subarray(rowAt + 4, end)),
    ];
    at = end;
  }
}
