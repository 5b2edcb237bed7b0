/** Numbers in Redis' notation: 64-bit integers without blanks or leading zeros, and decimals. */
import { NOT_A_FLOAT, ReplyError } from "../../reply.ts";
import { addDecimals } from "./long-double.ts";

const INTEGER = /^(0|-?[1-9][0-9]{0,18})$/;
/** Undefined when the bytes are not a signed 64-bit integer in its shortest form. */
export function parseInteger(bytes: Uint8Array): bigint | undefined {
  const short = parseShort(bytes);
  if (short !== undefined) return BigInt(short);
  if (bytes.length > 20) return undefined;
  const text = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength).toString("latin1");
  if (!INTEGER.test(text)) return undefined;
  const value = BigInt(text);
  return value === BigInt.asIntN(64, value) ? value : undefined;
}

/** Numbers of up to this many digits are exact. */
const SHORT_DIGITS = 15;
const ZERO = 0x30;
const MINUS = 0x2d;

/** A fast path for the integers of a few digits, which most are. Undefined for anything else. */
export function parseShort(bytes: Uint8Array): number | undefined {
  const first = bytes[0] === MINUS ? 1 : 0;
  const digits = bytes.length - first;
  if (digits === 0 || digits > SHORT_DIGITS || (bytes[first] === ZERO && bytes.length > 1)) return undefined;
  let value = 0;
  for (let i = first; i < bytes.length; i++) {
    const digit = (bytes[i] as number) - ZERO;
    if (digit < 0 || digit > 9) return undefined;
    value = value * 10 + digit;
  }
  return first === 1 ? -value : value;
}

/** The sum in Redis' notation, or the error that Redis returns. */
export function addFloats(left: string, right: string): string | ReplyError {
  const sum = addDecimals(left, right);
  if (sum === "not a number") return NOT_A_FLOAT;
  return sum === "infinite" ? new ReplyError("ERR increment would produce NaN or Infinity") : sum;
}
