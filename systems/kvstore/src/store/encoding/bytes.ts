/** Reads and writes varints (unsigned LEB128), big-endian integers, and length-prefixed ("sized") byte strings. */
import { allocate, copyInto } from "../../buffers.ts";
import { KvStoreError } from "../../errors.ts";
import { Views } from "./views.ts";

/** Lengths stay below 2^31, so five bytes are enough. */
const MAX_VARINT_BYTES = 5;

export function varintSize(value: number): number {
  let size = 1;
  for (let rest = value; rest > 0x7f; rest = Math.floor(rest / 128)) size++;
  return size;
}

/** Returns the offset after the written bytes. */
export function writeVarint(target: Buffer, value: number, offset: number): number {
  let rest = value;
  let at = offset;
  for (; rest > 0x7f; rest = Math.floor(rest / 128)) target[at++] = (rest % 128) | 0x80;
  target[at++] = rest;
  return at;
}

/** The value at `offset`. The bytes must be complete; `varintEnd` returns where the value ends. */
export function varintAt(bytes: Uint8Array, offset: number): number {
  const first = bytes[offset] as number;
  if (first < 0x80) return first;
  let value = first & 0x7f;
  for (let at = offset + 1, scale = 128; ; at++, scale *= 128) {
    const byte = bytes[at] ?? 0;
    value += (byte & 0x7f) * scale;
    if (byte < 0x80) return value;
  }
}

export function varintEnd(bytes: Uint8Array, offset: number): number {
  let at = offset;
  while ((bytes[at] as number) >= 0x80) at++;
  return at + 1;
}

/** Like `readUIntBE(offset, 6)`, without its checks. */
export function uint48At(bytes: Uint8Array, offset: number): number {
  const high = ((bytes[offset] as number) << 8) | (bytes[offset + 1] as number);
  const middle = ((bytes[offset + 2] as number) << 8) | (bytes[offset + 3] as number);
  const low = ((bytes[offset + 4] as number) << 8) | (bytes[offset + 5] as number);
  return high * 2 ** 32 + middle * 2 ** 16 + low;
}

/** Like `readUInt32BE`, without its checks. */
export const uint32At = (bytes: Uint8Array, offset: number): number =>
  (((bytes[offset] as number) << 24) |
    ((bytes[offset + 1] as number) << 16) |
    ((bytes[offset + 2] as number) << 8) |
    (bytes[offset + 3] as number)) >>>
  0;

export function setUint32(target: Uint8Array, value: number, offset: number): void {
  target[offset] = value >>> 24;
  target[offset + 1] = value >>> 16;
  target[offset + 2] = value >>> 8;
  target[offset + 3] = value;
}

export function setUint48(target: Uint8Array, value: number, offset: number): void {
  const high = Math.floor(value / 2 ** 32);
  target[offset] = high >>> 8;
  target[offset + 1] = high;
  target[offset + 2] = value >>> 24;
  target[offset + 3] = value >>> 16;
  target[offset + 4] = value >>> 8;
  target[offset + 5] = value;
}

/** Some bytes of a larger buffer. Unlike a view, it costs next to nothing to make. */
export interface Span {
  readonly bytes: Buffer;
  readonly start: number;
  /** Exclusive. */
  readonly end: number;
}

export const spanOf = (bytes: Buffer): Span => ({ bytes, start: 0, end: bytes.length });

export const viewOf = ({ bytes, start, end }: Span): Buffer => bytes.subarray(start, end);

export const sizedLength = (bytes: Uint8Array): number => varintSize(bytes.length) + bytes.length;

export function writeSized(target: Buffer, bytes: Uint8Array, offset: number): number {
  const at = writeVarint(target, bytes.length, offset);
  copyInto(target, bytes, at);
  return at + bytes.length;
}

/** Reads values in sequence. Byte strings are views of the source, not copies. Throws `corrupt` past the end. */
export class ByteReader {
  readonly #views: Views;
  readonly #source: Buffer;
  #at: number;

  constructor(source: Uint8Array, offset = 0) {
    this.#views = new Views(source);
    this.#source = this.#views.bytes;
    this.#at = offset;
  }

  get atEnd(): boolean {
    return this.#at >= this.#source.length;
  }

  byte(): number {
    const value = this.#source[this.#at++];
    if (value === undefined) throw truncatedError();
    return value;
  }

  varint(): number {
    let value = 0;
    let scale = 1;
    for (let i = 0; i < MAX_VARINT_BYTES; i++, scale *= 128) {
      const byte = this.byte();
      value += (byte & 0x7f) * scale;
      if (byte < 0x80) return value;
    }
    throw new KvStoreError("corrupt", "A length in the data is longer than five bytes.");
  }

  bytes(length: number): Buffer {
    const end = this.#at + length;
    if (length < 0 || end > this.#source.length) throw truncatedError();
    const view = this.#views.of(this.#at, length);
    this.#at = end;
    return view;
  }

  sized(): Buffer {
    return this.bytes(this.varint());
  }

  uint48(): number {
    return this.bytes(6).readUIntBE(0, 6);
  }
}

const truncatedError = (): KvStoreError => new KvStoreError("corrupt", "The data ends in the middle of a record.");

export function uint48Bytes(value: number): Buffer {
  const bytes = allocate(6);
  setUint48(bytes, value, 0);
  return bytes;
}
