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

const MAX_WORD = (1n << 256n) - 1n;
/** A scratch buffer. Converting in 64-bit limbs is several times as fast as going through a hex string. */
const word = new Uint8Array(32);
const limbs = new DataView(word.buffer);

function fromWord(value: bigint): Bytes {
  let at = 32;
  // `setBigUint64` stores only the lowest 64 bits of `rest`.
  for (let rest = value; rest > 0n; rest >>= 64n) {
    at -= 8;
    limbs.setBigUint64(at, rest);
  }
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
export function toInteger(padded: Bytes): bigint {
  const bytes = withoutLeadingZeros(padded);
  if (bytes.length <= 6) return BigInt(toSmallInteger(bytes));
  if (bytes.length > 32)
    return BigInt(`0x${Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength).toString("hex")}`);
  word.fill(0);
  word.set(bytes, 32 - bytes.length);
  const low = (limbs.getBigUint64(16) << 64n) | limbs.getBigUint64(24);
  if (bytes.length <= 16) return low;
  return (limbs.getBigUint64(0) << 192n) | (limbs.getBigUint64(8) << 128n) | low;
}

/**
 * Reads an integer as RLP requires it: without leading zeros, and at most `maxBytes` long. Throws `malformed`
 * otherwise.
 */
export function toCanonicalInteger(bytes: Bytes, maxBytes = 32): bigint {
  if (bytes[0] === 0) throw new EvmError("malformed", "an integer has leading zeros");
  if (bytes.length > maxBytes)
    throw new EvmError("malformed", `an integer has ${bytes.length} bytes; at most ${maxBytes} are allowed`);
  return toInteger(bytes);
}

/** Returns the value as 32 bytes. Throws `malformed` if it has more than 256 bits. */
export const toWord = (value: bigint | number): Bytes => padStart(fromInteger(value), 32);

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

function toSmallInteger(bytes: Bytes): number {
  let value = 0;
  for (const byte of bytes) value = value * 256 + byte;
  return value;
}
