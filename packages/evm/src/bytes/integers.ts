import { EvmError } from "../errors.ts";
import type { Bytes } from "../types.ts";
import { EMPTY } from "./bytes.ts";

/** Encodes an integer as RLP does: big-endian without leading zeros, so 0 is empty. The value must not be negative. */
export function fromInteger(value: bigint | number): Bytes {
  if (value < 0) throw new EvmError("malformed", `${value} is negative; only integers from 0 have an encoding`);
  if (value <= Number.MAX_SAFE_INTEGER) return fromSmallInteger(Number(value));
  if (value <= MAX_WORD) return fromWord(value as bigint);
  const digits = value.toString(16);
  const bytes = new Uint8Array((digits.length + 1) >> 1);
  Buffer.from(bytes.buffer).write(digits.length % 2 ? `0${digits}` : digits, "hex");
  return bytes;
}

const MAX_LIMB = (1n << 64n) - 1n;
const MAX_WORD = (1n << 256n) - 1n;
/** A scratch buffer. Converting in 64-bit limbs is several times as fast as going through a hex string. */
const word = new Uint8Array(32);
const limbs = new DataView(word.buffer);

function fromWord(value: bigint): Bytes {
  writeWord(limbs, 0, value);
  let at = 0;
  while (word[at] === 0) at++;
  return word.slice(at);
}

function fromSmallInteger(value: number): Bytes {
  if (value === 0) return EMPTY;
  let length = 1;
  for (let rest = value; rest > 0xff; rest = Math.floor(rest / 256)) length++;
  const bytes = new Uint8Array(length);
  for (let rest = value; length > 0; rest = Math.floor(rest / 256)) bytes[--length] = rest;
  return bytes;
}

/** Reads a big-endian integer. No bytes mean 0. Accepts leading zeros, unlike `toCanonicalInteger`. */
export const toInteger = (bytes: Bytes): bigint => integerAt(bytes, 0, bytes.length);

/** Takes bounds, because a view of the bytes takes longer to make than the integer. */
function integerAt(bytes: Bytes, from: number, end: number): bigint {
  let start = from;
  while (start < end && bytes[start] === 0) start++;
  const length = end - start;
  if (length === 0) return 0n;
  if (length > 32) return BigInt(`0x${Buffer.from(bytes.buffer, bytes.byteOffset + start, length).toString("hex")}`);
  let at = length <= 8 ? 24 : length <= 16 ? 16 : 0;
  while (at < 32 - length) word[at++] = 0;
  while (at < 32) word[at++] = bytes[start++] as number;
  if (length <= 8) return limbs.getBigUint64(24);
  const low = (limbs.getBigUint64(16) << 64n) | limbs.getBigUint64(24);
  if (length <= 16) return low;
  return (limbs.getBigUint64(0) << 192n) | (limbs.getBigUint64(8) << 128n) | low;
}

/** Reads an integer as RLP requires: without leading zeros, in at most `maxBytes`. Throws `malformed` otherwise. */
export const toCanonicalInteger = (bytes: Bytes, maxBytes = 32): bigint =>
  canonicalIntegerAt(bytes, 0, bytes.length, maxBytes);

/** Like `toCanonicalInteger`, for the bytes between two positions. */
export function canonicalIntegerAt(bytes: Bytes, start: number, end: number, maxBytes: number): bigint {
  if (start < end && bytes[start] === 0) throw new EvmError("malformed", "an integer has leading zeros");
  if (end - start > maxBytes)
    throw new EvmError("malformed", `an integer has ${end - start} bytes; at most ${maxBytes} are allowed`);
  return integerAt(bytes, start, end);
}

/** Returns the value as 32 bytes. Throws `malformed` if it has more than 256 bits. */
export const toWord = (value: bigint | number): Bytes => padStart(fromInteger(value), 32);

/** Writes a value of at most 256 bits as 32 bytes. */
export function writeWord(target: DataView, at: number, value: bigint): void {
  // `setBigUint64` stores only the lowest 64 bits.
  for (let rest = value, offset = 24; offset >= 0; offset -= 8) {
    target.setBigUint64(at + offset, rest);
    rest = rest <= MAX_LIMB ? 0n : rest >> 64n;
  }
}

/** Adds zeros before the bytes until they have this length. Throws `malformed` if they are longer. */
export function padStart(bytes: Bytes, length: number): Bytes {
  if (bytes.length === length) return bytes;
  if (bytes.length > length) throw new EvmError("malformed", `${bytes.length} bytes do not fit into ${length}`);
  const padded = new Uint8Array(length);
  padded.set(bytes, length - bytes.length);
  return padded;
}

export function withoutLeadingZeros(bytes: Bytes): Bytes {
  let start = 0;
  while (start < bytes.length && bytes[start] === 0) start++;
  return start === 0 ? bytes : bytes.subarray(start);
}
