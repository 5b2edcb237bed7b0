/**
 * Checksums the rows in LMDB's file: each is the stored value and a CRC-32 of key and value. LMDB does not
 * check what it reads. Without the checksum, corrupt bytes from a damaged disk would be sent to clients, and copied to
 * other members, as if they were real data.
 */
import { crc32 } from "node:zlib";
import { NO_LEAF, type PageRow } from "@coracle/base/lmdb";
import { crc32 as vectorCrc32 } from "@node-rs/crc32";
import { copyShared } from "../../buffers.ts";
import { setUint32, uint32At } from "./bytes.ts";
import { ReusedBuffer } from "./reused-buffer.ts";

export const CHECKSUM_BYTES = 4;

/** Up to this many bytes, JavaScript is faster than a call into native code. */
const SHORT_BYTES = 200;
/** From here on, the processor's vector instructions make up for a slower call. Node's zlib is slower. */
const LONG_BYTES = 2048;
/**
 * For the polynomial 0xedb88320, as in zlib's crc32. Entry `256 * n + byte` is for a byte that n others follow, so four
 * or eight bytes take one step ("slicing").
 */
const TABLE = Int32Array.from({ length: 8 * 256 }, (_, index) => {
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

/** Whether the row's value, which ends there, is short and has the right checksum. It needs no view or copy. */
export const isShortAndIntact = (key: Uint8Array, row: Buffer, end: number): boolean =>
  end > 0 && end <= SHORT_BYTES && ~advance(advance(-1, key), row, end) >>> 0 === uint32At(row, end);

function advance(crc: number, bytes: Uint8Array, length = bytes.length): number {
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

let checkedLeaf = NO_LEAF;
let isLeafIntact = false;

/** For a row in a page of the file, whose key has a prefix of one byte. */
export function hasRightChecksum(row: PageRow): boolean {
  const { page, keyStart, keyEnd, bytes, start, end } = row;
  const storedEnd = end - CHECKSUM_BYTES;
  if (storedEnd < start) return false;
  if (row.leaf !== checkedLeaf) isLeafIntact = row.leaf !== NO_LEAF && hasRightChecksums(row);
  checkedLeaf = row.leaf;
  if (isLeafIntact && bytes === page) return true;
  const ofKey = checksumOfRange(page, keyStart + 1, keyEnd) >>> 0;
  return vectorCrc32(bytes.subarray(start, storedEnd), ofKey) === uint32At(bytes, storedEnd);
}

/** As a CRC-32 is given and returned, which is inverted. */
const EMPTY_REGISTER = 0xffffffff;
let leafCopy = Buffer.alloc(0);
let leafView = new DataView(leafCopy.buffer);

/**
 * Checks the rows of a leaf, but for large values, in one native call. Bytes that are followed by their CRC's register
 * leave that register empty, and zeros keep it so. So a copy of the leaf gets zeros between its rows, each checksum as a
 * register, and each row's first word inverted, as a new CRC-32 would. One wrong row always leaves a remainder. Those
 * of several cancel out as rarely as a wrong row has the right checksum.
 */
function hasRightChecksums(row: PageRow): boolean {
  if (leafCopy.length !== row.page.length) {
    leafCopy = Buffer.alloc(row.page.length);
    leafView = new DataView(leafCopy.buffer);
  }
  leafCopy.set(row.page);
  const view = leafView;
  let first = 0;
  let last = 0;
  let areLongEnough = true;
  row.forEachInLeaf((keyStart, keyEnd, end) => {
    areLongEnough &&= keyEnd > keyStart && end - keyEnd >= CHECKSUM_BYTES;
    if (!areLongEnough) return;
    first ||= keyStart;
    for (let at = last || first; at <= keyStart; at++) view.setUint8(at, 0);
    view.setInt32(end - CHECKSUM_BYTES, ~view.getInt32(end - CHECKSUM_BYTES), true);
    view.setInt32(keyStart + 1, ~view.getInt32(keyStart + 1));
    last = end;
  });
  return areLongEnough && vectorCrc32(leafCopy.subarray(first, last), EMPTY_REGISTER) === EMPTY_REGISTER;
}

let viewed: Buffer | undefined;
let lastView: DataView = new DataView(new ArrayBuffer(0));

/** A signed CRC-32. It reads whole words through a view, which pays for many ranges of the same buffer. */
export function checksumOfRange(bytes: Buffer, start: number, end: number): number {
  if (bytes !== viewed) lastView = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  viewed = bytes;
  const view = lastView;
  const table = TABLE;
  let crc = -1;
  let at = start;
  for (; at + 8 <= end; at += 8) {
    const low = crc ^ view.getInt32(at, true);
    const high = view.getInt32(at + 4, true);
    crc =
      (table[1792 + (low & 0xff)] as number) ^
      (table[1536 + ((low >>> 8) & 0xff)] as number) ^
      (table[1280 + ((low >>> 16) & 0xff)] as number) ^
      (table[1024 + (low >>> 24)] as number) ^
      (table[768 + (high & 0xff)] as number) ^
      (table[512 + ((high >>> 8) & 0xff)] as number) ^
      (table[256 + ((high >>> 16) & 0xff)] as number) ^
      (table[high >>> 24] as number);
  }
  for (; at < end; at++) crc = (table[(crc ^ view.getUint8(at)) & 0xff] as number) ^ (crc >>> 8);
  return ~crc;
}
