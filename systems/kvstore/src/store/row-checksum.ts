/**
 * Checksums the rows in LMDB's file: each is the stored value and a CRC-32 of key and value. LMDB does not
 * check what it reads. Without the checksum, corrupt bytes from a damaged disk would be sent to clients, and copied to
 * other members, as if they were real data.
 */
import { crc32 } from "node:zlib";
import { crc32 as vectorCrc32 } from "@node-rs/crc32";
import { copyShared } from "../buffers.ts";
import { setUint32, uint32At } from "./bytes.ts";
import { ReusedBuffer } from "./reused-buffer.ts";

export const CHECKSUM_BYTES = 4;

/** Up to this many bytes, JavaScript is faster than a call into native code. */
const SHORT_BYTES = 200;
/** From here on, the processor's vector instructions make up for a slower call. Node 20's zlib does not use them. */
const LONG_BYTES = 2048;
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
  const ofKey = advance(-1, key);
  if (stored.length <= SHORT_BYTES) return ~advance(ofKey, stored) >>> 0;
  return (stored.length < LONG_BYTES ? crc32 : vectorCrc32)(stored, ~ofKey >>> 0);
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
  copyShared(row, stored);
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
