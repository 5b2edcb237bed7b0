/** Converts the keys of the state's rows to bytes for LMDB. The order stays the same. */
import type { RowKey } from "./rows.ts";

/** By key prefix (see rows.ts): how many hex digits are packed two to a byte. Any further ones are a trie path. */
const packedDigits: Readonly<Record<string, number>> = {
  a: 64,
  s: 128,
  c: 64,
  p: 64,
  n: 0,
  t: 64,
  w: 0,
  v: 12,
  r: 64,
  b: 64,
};

/** The key's type as a letter, 128 digits packed into 64 bytes, and up to 64 more as characters. */
export const MAX_KEY_BYTES = 129;

/** Returns the position after the key. */
export function writeRowKey(key: RowKey, target: Uint8Array, start: number): number {
  const packed = packedDigits[key[0] as string] as number;
  const buffer = target as Buffer;
  target[start] = key.charCodeAt(0);
  const at = start + 1 + (packed ? buffer.write(key.slice(1, 1 + packed), start + 1, "hex") : 0);
  return key.length === 1 + packed ? at : at + buffer.write(key.slice(1 + packed), at, "latin1");
}

export function readRowKey(source: Buffer, start: number, end: number): RowKey {
  const kind = String.fromCharCode(source[start] as number);
  const split = start + 1 + (packedDigits[kind] as number) / 2;
  return kind + source.toString("hex", start + 1, split) + source.toString("latin1", split, end);
}

const scratch = Buffer.alloc(MAX_KEY_BYTES);
const scratchByLength = Array.from({ length: MAX_KEY_BYTES + 1 }, (_, length) => scratch.subarray(0, length));

/** The result is valid until the next call. */
export const rowKeyBytes = (key: RowKey): Buffer => scratchByLength[writeRowKey(key, scratch, 0)] as Buffer;
