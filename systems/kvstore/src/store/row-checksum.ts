/**
 * Checksums the rows in LMDB's file: each is the stored value and a CRC-32 of key and value. LMDB does not
 * check what it reads. Without the checksum, corrupt bytes from a damaged disk would be sent to clients, and copied to
 * other members, as if they were real data.
 */
import { crc32 } from "node:zlib";
import { setUint32, uint32At } from "./bytes.ts";
import { ReusedBuffer } from "./reused-buffer.ts";

export const CHECKSUM_BYTES = 4;

/** Up to this many bytes, JavaScript is faster than two calls into native code. */
const SHORT_BYTES = 200;
/**
 * For the polynomial 0xedb88320, as in zlib's crc32. Entry `256 * n + byte` is for a byte that n others follow, so four
 * bytes take one step ("slicing by four").
 */
const TABLE = Int32Array.from({ length: 4 * 256 }, (_, index) => {
  let crc = index & 0xff;
  for (let bits = 8 * (1 + (index >> 8)); bits > 0; bits--) crc = crc & 1 ? (crc >>> 1) ^ 0xedb88320 : crc >>> 1;
  return crc;
});

/** The CRC-32 of the key followed by the value. */
export function checksum(key: Uint8Array, stored: Uint8Array): number {
  if (key.length + stored.length <= SHORT_BYTES) return ~advance(advance(-1, key), stored) >>> 0;
  // An empty buffer may have no address, and for a null pointer zlib returns 0 instead of the CRC so far.
  return stored.length === 0 ? crc32(key) : crc32(stored, crc32(key));
}

function advance(crc: number, bytes: Uint8Array): number {
  const { length } = bytes;
  let next = crc;
  let i = 0;
  for (; i + 4 <= length; i += 4)
    next =
      (TABLE[768 + ((next ^ (bytes[i] as number)) & 0xff)] as number) ^
      (TABLE[512 + (((next >>> 8) ^ (bytes[i + 1] as number)) & 0xff)] as number) ^
      (TABLE[256 + (((next >>> 16) ^ (bytes[i + 2] as number)) & 0xff)] as number) ^
      (TABLE[(next >>> 24) ^ (bytes[i + 3] as number)] as number);
  for (; i < length; i++) next = (TABLE[(next ^ (bytes[i] as number)) & 0xff] as number) ^ (next >>> 8);
  return next;
}

const ROW = new ReusedBuffer();

/** The row is valid until the next call. */
export function withChecksum(key: Uint8Array, stored: Uint8Array): Buffer {
  const row = ROW.ofLength(stored.length + CHECKSUM_BYTES);
  row.set(stored);
  setUint32(row, checksum(key, stored), stored.length);
  return row;
}

/** A view of the stored value; undefined when the checksum is wrong. */
export function verifyChecksum(key: Uint8Array, row: Buffer): Buffer | undefined {
  const end = row.length - CHECKSUM_BYTES;
  if (end < 0) return undefined;
  const stored = row.subarray(0, end);
  return uint32At(row, end) === checksum(key, stored) ? stored : undefined;
}
