/**
 * @format mezo and mojave: The rows of `blocks/` and `state/`
 * LMDB does not check what it reads, so each value is stored with a CRC-32 of the key and value.
 * @since 0.2.0: the checksums, and the table `format`. The first start converts the folder, and older releases then
 * refuse it, reporting a different genesis. Backups and snapshots keep their format.
 */
import { crc32 } from "node:zlib";
import type { Bytes } from "../types.ts";

export const CHECKSUM_BYTES = 4;

// An empty buffer may have no address, and for a null pointer zlib returns 0 instead of the CRC so far.
const checksumOf = (key: Bytes, value: Bytes): number => (value.length === 0 ? crc32(key) : crc32(value, crc32(key)));

/** Returns the row to store. It is a part of `scratch` if it fits there. */
export function withChecksum(key: Bytes, value: Bytes, scratch?: Buffer): Buffer {
  const end = key.length + value.length;
  const size = end + CHECKSUM_BYTES;
  const bytes = scratch && size <= scratch.length ? scratch : Buffer.allocUnsafe(size);
  // One native call on a copy is faster than two, which would first have to move short arrays off V8's heap.
  bytes.set(key);
  bytes.set(value, key.length);
  bytes.writeUInt32BE(crc32(bytes.subarray(0, end)), end);
  return bytes.subarray(key.length, size);
}

/** Returns a view of the row's value, or undefined if the checksum is wrong. */
export function verifyChecksum(key: Bytes, row: Buffer): Buffer | undefined {
  const end = row.length - CHECKSUM_BYTES;
  if (end < 0) return undefined;
  const value = row.subarray(0, end);
  return row.readUInt32BE(end) === checksumOf(key, value) ? value : undefined;
}
