/**
 * The format of rows in the tree's file: the stored value, and a checksum of key and value. LMDB does not check what it
 * reads. Without the checksum, corrupt bytes from a damaged disk would be sent to clients, and copied to other members,
 * as if they were real data.
 */
import { crc32 } from "node:zlib";

export const SEAL_BYTES = 4;

/** Up to this many bytes, JavaScript is faster than two calls into native code. */
const SHORT_BYTES = 200;
/** The table for the polynomial 0xedb88320, as in zlib's crc32. */
const TABLE = Int32Array.from({ length: 256 }, (_, byte) => {
  let crc = byte;
  for (let bit = 0; bit < 8; bit++) crc = crc & 1 ? (crc >>> 1) ^ 0xedb88320 : crc >>> 1;
  return crc;
});

/** The CRC-32 of the key followed by the value. */
export function checksum(key: Uint8Array, stored: Uint8Array): number {
  if (key.length + stored.length > SHORT_BYTES) return crc32(stored, crc32(key));
  return ~advance(advance(-1, key), stored) >>> 0;
}

function advance(crc: number, bytes: Uint8Array): number {
  let next = crc;
  for (let i = 0; i < bytes.length; i++) next = (TABLE[(next ^ (bytes[i] as number)) & 0xff] as number) ^ (next >>> 8);
  return next;
}

export function sealed(key: Uint8Array, stored: Uint8Array): Buffer {
  const row = Buffer.allocUnsafe(stored.length + SEAL_BYTES);
  row.set(stored);
  row.writeUInt32BE(checksum(key, stored), stored.length);
  return row;
}

/** A view of the stored value; undefined when the checksum is wrong. */
export function unsealed(key: Uint8Array, row: Buffer): Buffer | undefined {
  const end = row.length - SEAL_BYTES;
  if (end < 0) return undefined;
  const stored = row.subarray(0, end);
  return row.readUInt32BE(end) === checksum(key, stored) ? stored : undefined;
}
