/** LMDB does not check what it reads, so a stored row is its value and a CRC-32 of key and value. */
import { crc32 } from "node:zlib";
import type { Bytes } from "../types.ts";

export const CHECKSUM_BYTES = 4;

// An empty buffer may have no address, and for a null pointer zlib returns 0 instead of the CRC so far.
const checksumOf = (key: Bytes, value: Bytes): number => (value.length === 0 ? crc32(key) : crc32(value, crc32(key)));

/** Returns the row to store. It is a part of `scratch` if it fits there. */
export function withChecksum(key: Bytes, value: Bytes, scratch?: Buffer): Buffer {
  const size = value.length + CHECKSUM_BYTES;
  const row = scratch && size <= scratch.length ? scratch.subarray(0, size) : Buffer.allocUnsafe(size);
  row.set(value);
  // Native code reads the copy faster: it would first have to move a short value off V8's heap.
  row.writeUInt32BE(checksumOf(key, new Uint8Array(row.buffer, row.byteOffset, value.length)), value.length);
  return row;
}

/** Returns a view of the row's value, or undefined if the checksum is wrong. */
export function verifyChecksum(key: Bytes, row: Buffer): Buffer | undefined {
  const end = row.length - CHECKSUM_BYTES;
  if (end < 0) return undefined;
  const value = row.subarray(0, end);
  return row.readUInt32BE(end) === checksumOf(key, value) ? value : undefined;
}
