/** Recognizes and compares set members that are canonical 64-bit integers, as text. */

import { varintEnd } from "../encoding/bytes.ts";
import { parseInteger } from "../encoding/numbers.ts";
import { compareSpan, itemEnd } from "./runs.ts";

const MINUS = 0x2d;
/** From this length on, a number may not fit into 64 bits. */
const MAX_DIGITS = 19;

/** Whether the bytes from `start` (inclusive) to `end` (exclusive) are one. */
export function isInteger(bytes: Buffer, start = 0, end = bytes.length): boolean {
  const first = bytes[start] === MINUS ? start + 1 : start;
  const digits = end - first;
  if (digits <= 0 || digits > MAX_DIGITS) return false;
  if (digits === MAX_DIGITS || bytes[first] === 0x30) return parseInteger(bytes.subarray(start, end)) !== undefined;
  for (let i = first; i < end; i++) if (((bytes[i] as number) ^ 0x30) > 9) return false;
  return true;
}

/** Whether a packed set has only integers. */
export function areIntegers(run: Buffer): boolean {
  for (let at = 0; at < run.length; at = itemEnd(run, itemEnd(run, at)))
    if (!isInteger(run, varintEnd(run, at), itemEnd(run, at))) return false;
  return true;
}

/** `start` and `end` select a part of `a`. */
export function compareIntegers(a: Buffer, b: Buffer, start = 0, end = a.length): number {
  const [isNegative, isOtherNegative] = [a[start] === MINUS, b[0] === MINUS];
  if (isNegative !== isOtherNegative) return isNegative ? -1 : 1;
  const order = end - start - b.length || compareSpan(a, start, end - start, b);
  return isNegative ? -order : order;
}
