/** Reads the items of Redis' packed collections: listpacks, the older ziplists and zipmaps, and sets of integers. */

import { copyInto, fromLatin1 } from "../buffers.ts";
import { Views } from "../store/encoding/views.ts";
import { chargeMemory, OBJECT_BYTES } from "../store/meter.ts";
import { damaged } from "./format.ts";

const unreadable = (): Error => damaged("a packed collection that can't be read");

/** Reads from a buffer, and throws when reading past its end. */
class Cursor {
  at: number;
  readonly #views: Views;

  constructor(bytes: Buffer, at: number) {
    this.#views = new Views(bytes);
    this.at = at;
  }

  /** Returns where the skipped bytes begin. */
  skip(length: number): number {
    if (this.at + length > this.#views.bytes.length) throw unreadable();
    this.at += length;
    return this.at - length;
  }

  take(length: number): Buffer {
    return this.#views.of(this.skip(length), length);
  }

  byte(): number {
    return this.#views.bytes[this.skip(1)] as number;
  }

  /** Reads a little-endian integer of `length` bytes, and returns it as decimal text. */
  signed(length: number): Buffer {
    const bytes = this.take(length);
    return decimal(length === 8 ? bytes.readBigInt64LE() : bytes.readIntLE(0, length));
  }
}

const decimal = (value: number | bigint): Buffer => fromLatin1(String(value));

const LISTPACK_HEADER = 6;
const END = 0xff;

export function* listpackItems(bytes: Buffer): Generator<Buffer> {
  const cursor = new Cursor(bytes, LISTPACK_HEADER);
  for (;;) {
    const start = cursor.at;
    const tag = cursor.byte();
    if (tag === END) return;
    chargeMemory(OBJECT_BYTES);
    yield listpackItem(cursor, tag);
    skipBackLength(cursor, cursor.at - start);
  }
}

/** The size of the field after an item that holds the item's length, for reading backwards. */
const backLengthBytes = (length: number): number =>
  length <= 127 ? 1 : length < 16_383 ? 2 : length < 2_097_151 ? 3 : length < 268_435_455 ? 4 : 5;

/** Skips an item's back-length, 7 bits per byte. If it just fills its bytes, some servers prepend a zero byte. */
function skipBackLength(cursor: Cursor, length: number): void {
  const size = Math.ceil((32 - Math.clz32(length)) / 7);
  cursor.skip(cursor.byte() === 0 ? size : size - 1);
}

/**
 * The tag's leading bits tell the encoding: 0 is an integer of 7 bits, 10 a string with a length of 6 bits, 110 an
 * integer of 13 bits, 1110 a string with a length of 12 bits. 0xf0 is a longer string, and 0xf1 to 0xf4 are larger
 * integers.
 */
function listpackItem(cursor: Cursor, tag: number): Buffer {
  if (tag < 0x80) return decimal(tag);
  if (tag < 0xc0) return cursor.take(tag & 0x3f);
  if (tag < 0xe0) {
    const value = ((tag & 0x1f) << 8) | cursor.byte();
    return decimal(value >= 4096 ? value - 8192 : value);
  }
  if (tag < 0xf0) return cursor.take(((tag & 0x0f) << 8) | cursor.byte());
  if (tag === 0xf0) return cursor.take(cursor.take(4).readUInt32LE());
  const size = { 241: 2, 242: 3, 243: 4, 244: 8 }[tag];
  if (!size) throw unreadable();
  return cursor.signed(size);
}

const ZIPLIST_HEADER = 10;
const BIG_PREVIOUS_LENGTH = 0xfe;

export function* ziplistItems(bytes: Buffer): Generator<Buffer> {
  const cursor = new Cursor(bytes, ZIPLIST_HEADER);
  for (;;) {
    const previousLength = cursor.byte();
    if (previousLength === END) return;
    if (previousLength === BIG_PREVIOUS_LENGTH) cursor.take(4);
    chargeMemory(OBJECT_BYTES);
    yield ziplistItem(cursor, cursor.byte());
  }
}

/**
 * The tag's leading bits tell the encoding: 00, 01 and 10 are strings with a length of 6, 14 and 32 bits. 0xf1 to 0xfd
 * are the numbers 0 to 12. The other tags give the size of an integer that follows.
 */
function ziplistItem(cursor: Cursor, tag: number): Buffer {
  if (tag < 0x40) return cursor.take(tag);
  if (tag < 0x80) return cursor.take(((tag & 0x3f) << 8) | cursor.byte());
  if (tag === 0x80) return cursor.take(cursor.take(4).readUInt32BE());
  if (tag > 0xf0 && tag < 0xfe) return decimal((tag & 0x0f) - 1);
  const size = { 192: 2, 208: 4, 224: 8, 240: 3, 254: 1 }[tag];
  if (!size) throw unreadable();
  return cursor.signed(size);
}

/** The form of small hashes before Redis 2.6. */
export function* zipmapItems(bytes: Buffer): Generator<Buffer> {
  const cursor = new Cursor(bytes, 1);
  const length = (first: number): number => (first < 254 ? first : cursor.take(4).readUInt32LE());
  for (;;) {
    const first = cursor.byte();
    if (first === END) return;
    chargeMemory(2 * OBJECT_BYTES);
    yield cursor.take(length(first));
    const size = length(cursor.byte());
    const unused = cursor.byte();
    yield cursor.take(size);
    cursor.take(unused);
  }
}

export function* intsetItems(bytes: Buffer): Generator<Buffer> {
  const cursor = new Cursor(bytes, 0);
  const size = cursor.take(4).readUInt32LE();
  const count = cursor.take(4).readUInt32LE();
  if (![2, 4, 8].includes(size) || count * size > bytes.length) throw unreadable();
  chargeMemory(count * OBJECT_BYTES);
  for (let left = count; left > 0; left--) yield cursor.signed(size);
}

/** Writes a listpack of strings and numbers. Streams in a dump consist of these. */
export function listpackOf(items: readonly (Buffer | number | bigint)[]): Buffer {
  const maxBytes = items.reduce<number>(
    (sum, item) => sum + MAX_ENTRY_OVERHEAD + (typeof item === "object" ? item.length : 0),
    LISTPACK_HEADER + 1,
  );
  const pack = Buffer.alloc(maxBytes);
  let at = LISTPACK_HEADER;
  for (const item of items) {
    const end = typeof item === "object" ? writeString(pack, item, at) : writeNumber(pack, item, at);
    at = writeBackLength(pack, end - at, end);
  }
  pack[at++] = END;
  pack.writeUInt32LE(at, 0);
  pack.writeUInt16LE(Math.min(items.length, 0xffff), 4);
  return pack.subarray(0, at);
}

/** The bytes of a number, or those before and after a string. */
const MAX_ENTRY_OVERHEAD = 10;

/** Like the next two, this returns the offset after what it has written. */
function writeString(pack: Buffer, bytes: Buffer, offset: number): number {
  const { length } = bytes;
  let at: number;
  if (length < 64) at = pack.writeUInt8(0x80 | length, offset);
  else if (length < 4096) at = pack.writeUInt16BE(0xe000 | length, offset);
  else at = pack.writeUInt32LE(length, pack.writeUInt8(0xf0, offset));
  copyInto(pack, bytes, at);
  return at + length;
}

function writeNumber(pack: Buffer, value: number | bigint, offset: number): number {
  if (value >= 0 && value < 128) return pack.writeUInt8(Number(value), offset);
  return pack.writeBigInt64LE(BigInt.asIntN(64, BigInt(value)), pack.writeUInt8(0xf4, offset));
}

/** An item's length with seven bits per byte, the lowest last. All bytes but the first have the high bit set. */
function writeBackLength(pack: Buffer, length: number, offset: number): number {
  const size = backLengthBytes(length);
  for (let i = size - 1, rest = length; i >= 0; i--, rest >>>= 7) pack[offset + i] = (rest & 127) | (i > 0 ? 128 : 0);
  return offset + size;
}
