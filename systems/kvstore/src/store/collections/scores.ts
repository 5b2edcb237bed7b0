/**
 * Scores are 64-bit floating-point numbers. They are read and printed as Redis does, and stored as bytes that sort as
 * the numbers do.
 */

import { Buffer } from "node:buffer";
import { allocate } from "../../buffers.ts";
import { setUint32, uint32At } from "../encoding/bytes.ts";

const DECIMAL = /^[+-]?(\d+(?:\.\d*)?|\.\d+)(e[+-]?\d+)?$/i;
const INFINITE = /^([+-]?)inf(inity)?$/i;
export const SCORE_BYTES = 8;

/** Integers with up to this many digits are exact. */
const SHORT_DIGITS = 15;

/** A fast path for scores of a few digits, which most are. Undefined for anything else. */
function parseDigits(bytes: Uint8Array): number | undefined {
  if (bytes.length === 0 || bytes.length > SHORT_DIGITS) return undefined;
  let value = 0;
  for (let i = 0; i < bytes.length; i++) {
    const digit = (bytes[i] as number) - 0x30;
    if (digit < 0 || digit > 9) return undefined;
    value = value * 10 + digit;
  }
  return value;
}

/** Undefined for text that is not a number, or a number that 64 bits cannot hold. */
export function parseDecimal(bytes: Uint8Array): number | undefined {
  const short = parseDigits(bytes);
  if (short !== undefined) return short;
  const text = (bytes as Buffer).toString("latin1");
  const infinite = INFINITE.exec(text);
  if (infinite) return infinite[1] === "-" ? Number.NEGATIVE_INFINITY : Number.POSITIVE_INFINITY;
  if (!DECIMAL.test(text)) return undefined;
  const value = Number(text);
  const hasUnderflowed = value === 0 && /[1-9]/.test(text.replace(/e.*/i, ""));
  return Number.isFinite(value) && !hasUnderflowed ? value : undefined;
}

/** Parses the bound of a range: an empty text is 0, and a number that is too large is infinite. */
export function parseBound(text: string): number | undefined {
  return text === ""
    ? 0
    : (parseDecimal(Buffer.from(text, "latin1")) ?? (DECIMAL.test(text) ? Number(text) : undefined));
}

/** Whole numbers up to this one are printed with all their digits. */
const MAX_PLAIN = 2 ** 62;

/** Formats as Redis does since 7.2: the fewest digits that give the same number, laid out by its `fpconv_dtoa`. */
export function formatScore(value: number): string {
  if (!Number.isFinite(value)) return value > 0 ? "inf" : "-inf";
  if (Number.isSafeInteger(value)) return Object.is(value, -0) ? "-0" : String(value);
  if (value < 0) return `-${formatScore(-value)}`;
  if (Number.isInteger(value) && value <= MAX_PLAIN) return String(BigInt(value));
  const text = value.toExponential();
  const [mantissa = "", power = ""] = text.split("e");
  const digits = mantissa.replace(".", "");
  const exponent = Number(power);
  const zeros = exponent + 1 - digits.length;
  if (zeros >= 0) return zeros <= 7 ? digits + "0".repeat(zeros) : text;
  if (zeros <= -7 && Math.abs(exponent) >= 4) return text;
  return exponent < 0 ? `0.${"0".repeat(-exponent - 1)}${digits}` : String(value);
}

/** Converts between a number and its two halves. */
const SCRATCH = new DataView(new ArrayBuffer(SCORE_BYTES));
const SIGN = 0x80000000;

export function scoreBytes(score: number): Buffer {
  const bytes = allocate(SCORE_BYTES);
  writeScore(bytes, score, 0);
  return bytes;
}

/** Both zeros have the same bytes, since they are equal in the order. */
export function writeScore(target: Uint8Array, score: number, offset: number): void {
  SCRATCH.setFloat64(0, score === 0 ? 0 : score);
  const [high, low] = [SCRATCH.getInt32(0), SCRATCH.getInt32(4)];
  setUint32(target, high < 0 ? ~high : high | SIGN, offset);
  setUint32(target, high < 0 ? ~low : low, offset + 4);
}

export function scoreIn(bytes: Uint8Array, offset = 0): number {
  const [high, low] = [uint32At(bytes, offset), uint32At(bytes, offset + 4)];
  SCRATCH.setUint32(0, high < SIGN ? ~high : high - SIGN);
  SCRATCH.setUint32(4, high < SIGN ? ~low : low);
  return SCRATCH.getFloat64(0);
}
