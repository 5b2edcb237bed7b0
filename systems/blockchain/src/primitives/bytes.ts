/**
 * Reads and writes Bitcoin's serialization.
 *
 * The reader checks every length against the remaining bytes before it allocates anything. So a hostile message costs
 * no more memory than its own bytes.
 *
 * The reader returns views, not copies. If you keep a small part of a large message for long, copy it
 * (`Buffer.from(part)`); otherwise the whole message stays in memory.
 */
import { BlockchainError } from "../errors.ts";

/** No length in Bitcoin's serialization may exceed this (MAX_SIZE in Bitcoin Core). */
const MAX_COMPACT_SIZE = 0x02000000;

const malformed = (message: string): BlockchainError => new BlockchainError("malformed", message);

/** Undefined unless the text is pairs of hex digits. `Buffer.from` alone would stop silently at anything else. */
export const bytesFromHex = (text: string): Buffer | undefined =>
  text.length % 2 === 0 && /^[0-9a-fA-F]*$/.test(text) ? Buffer.from(text, "hex") : undefined;

export class ByteReader {
  readonly #bytes: Buffer;
  readonly #end: number;
  #offset: number;

  constructor(bytes: Uint8Array, offset = 0) {
    this.#bytes = Buffer.isBuffer(bytes) ? bytes : Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);
    this.#offset = offset;
    this.#end = bytes.length;
  }

  /** The position of the next byte to read. */
  get offset(): number {
    return this.#offset;
  }

  /** All bytes. `offset` is a position in them. */
  get source(): Buffer {
    return this.#bytes;
  }

  /** The number of bytes not yet read. */
  get left(): number {
    return this.#end - this.#offset;
  }

  u8(): number {
    return this.#bytes[this.#take(1)] as number;
  }

  u16(): number {
    return this.#bytes.readUInt16LE(this.#take(2));
  }

  u32(): number {
    return this.#bytes.readUInt32LE(this.#take(4));
  }

  i32(): number {
    return this.#bytes.readInt32LE(this.#take(4));
  }

  u64(): bigint {
    return this.#bytes.readBigUInt64LE(this.#take(8));
  }

  /** A signed 64-bit integer that must be a safe integer, as every valid amount is. Throws for larger ones. */
  i64(): number {
    const value = this.wideI64();
    if (typeof value === "bigint") throw malformed("an amount is beyond 2^53");
    return value;
  }

  /** Any signed 64-bit integer. It is a bigint if it is not a safe integer. */
  wideI64(): number | bigint {
    const at = this.#take(8);
    const value = this.#bytes.readInt32LE(at + 4) * 0x100000000 + this.#bytes.readUInt32LE(at);
    return Number.isSafeInteger(value) ? value : this.#bytes.readBigInt64LE(at);
  }

  /** A compact size. It must be in its shortest form and at most `max`. */
  compactSize(max = MAX_COMPACT_SIZE): number {
    const size = this.#varInt();
    if (size > max) throw malformed(`a size of ${size} exceeds ${max}`);
    return size;
  }

  /** A CompactSize that is not a size, and may use all 64 bits. */
  compactU64(): bigint {
    if (this.#bytes[this.#offset] !== 0xff) return BigInt(this.#varInt());
    this.u8();
    const value = this.u64();
    if (value <= 0xffffffffn) throw malformed("non-canonical compact size");
    return value;
  }

  /** Reads a count. Throws if the remaining bytes can't hold that many elements of `elementBytes` each. */
  count(elementBytes = 1): number {
    const count = this.compactSize();
    if (count * elementBytes > this.left) throw malformed(`${count} elements announced, ${this.left} bytes left`);
    return count;
  }

  /** A view of the next `size` bytes. */
  bytes(size: number): Buffer {
    const at = this.#take(size);
    return this.#bytes.subarray(at, at + size);
  }

  hash(): Buffer {
    return this.bytes(32);
  }

  /** Bytes that are preceded by their length as a compact size. */
  varBytes(max = MAX_COMPACT_SIZE): Buffer {
    return this.bytes(this.compactSize(max));
  }

  /** A list that is preceded by its length. Each element takes at least `elementBytes`. */
  list<T>(elementBytes: number, read: () => T): T[] {
    const count = this.count(elementBytes);
    const all: T[] = [];
    for (let i = 0; i < count; i++) all.push(read());
    return all;
  }

  /** The bytes that were read since `offset`. */
  since(offset: number): Buffer {
    return this.#bytes.subarray(offset, this.#offset);
  }

  /** Throws if any bytes are left. */
  finish(): void {
    if (this.left > 0) throw malformed(`${this.left} bytes too many`);
  }

  #take(size: number): number {
    const at = this.#offset;
    if (size > this.#end - at) throw malformed(`${size} bytes needed at ${at}, ${this.#end - at} left`);
    this.#offset = at + size;
    return at;
  }

  #varInt(): number {
    const first = this.u8();
    if (first < 0xfd) return first;
    const [size, min] =
      first === 0xfd ? [this.u16(), 0xfd] : first === 0xfe ? [this.u32(), 0x10000] : [this.#u64Size(), 0x100000000];
    if (size < min) throw malformed("non-canonical compact size");
    return size;
  }

  #u64Size(): number {
    const size = Number(this.u64());
    if (!Number.isSafeInteger(size)) throw malformed("a size is beyond 2^53");
    return size;
  }
}

export const compactSizeLength = (size: number): number =>
  size < 0xfd ? 1 : size <= 0xffff ? 3 : size <= 0xffffffff ? 5 : 9;

/** A buffer that grows as needed. `take()` returns the result. */
export class ByteWriter {
  #bytes: Buffer;
  #offset = 0;

  /** Takes the initial size in bytes, or a buffer to write to. */
  constructor(room: number | Buffer = 256) {
    this.#bytes = typeof room === "number" ? Buffer.allocUnsafe(Math.max(room, 16)) : room;
  }

  get length(): number {
    return this.#offset;
  }

  u8(value: number): this {
    // Call `#reserve` first: it may replace the buffer.
    const at = this.#reserve(1);
    this.#bytes[at] = value;
    return this;
  }

  u16(value: number): this {
    const at = this.#reserve(2);
    this.#bytes.writeUInt16LE(value, at);
    return this;
  }

  /** Big-endian, as the ports in the peer protocol are. */
  u16be(value: number): this {
    const at = this.#reserve(2);
    this.#bytes.writeUInt16BE(value, at);
    return this;
  }

  u32(value: number): this {
    const at = this.#reserve(4);
    this.#bytes.writeUInt32LE(value, at);
    return this;
  }

  i32(value: number): this {
    const at = this.#reserve(4);
    this.#bytes.writeInt32LE(value, at);
    return this;
  }

  u64(value: bigint): this {
    const at = this.#reserve(8);
    this.#bytes.writeBigUInt64LE(value, at);
    return this;
  }

  /** A signed 64-bit integer from a safe integer. */
  i64(value: number): this {
    const at = this.#reserve(8);
    this.#bytes.writeUInt32LE(value >>> 0, at);
    this.#bytes.writeInt32LE(Math.floor(value / 0x100000000), at + 4);
    return this;
  }

  compactSize(size: number): this {
    if (size < 0xfd) return this.u8(size);
    if (size <= 0xffff) return this.u8(0xfd).u16(size);
    if (size <= 0xffffffff) return this.u8(0xfe).u32(size);
    return this.u8(0xff).u64(BigInt(size));
  }

  compactU64(value: bigint): this {
    return value > 0xffffffffn ? this.u8(0xff).u64(value) : this.compactSize(Number(value));
  }

  bytes(value: Uint8Array): this {
    const at = this.#reserve(value.length);
    this.#bytes.set(value, at);
    return this;
  }

  /** Copies part of a larger buffer without creating a view. */
  copy(source: Buffer, from: number, to: number): this {
    const at = this.#reserve(to - from);
    source.copy(this.#bytes, at, from, to);
    return this;
  }

  varBytes(value: Uint8Array): this {
    return this.compactSize(value.length).bytes(value);
  }

  list<T>(all: readonly T[], write: (element: T) => void): this {
    this.compactSize(all.length);
    for (const element of all) write(element);
    return this;
  }

  /** Returns the written bytes. The writer must not be used afterwards. */
  take(): Buffer {
    return this.#bytes.subarray(0, this.#offset);
  }

  #reserve(size: number): number {
    const at = this.#offset;
    this.#offset = at + size;
    if (this.#offset > this.#bytes.length) {
      const larger = Buffer.allocUnsafe(Math.max(this.#offset, this.#bytes.length * 2));
      this.#bytes.copy(larger, 0, 0, at);
      this.#bytes = larger;
    }
    return at;
  }
}
