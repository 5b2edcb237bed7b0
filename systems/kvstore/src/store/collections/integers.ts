/** Recognizes and compares set members that are canonical 64-bit integers, as text. */
import { parseInteger } from "../numbers.ts";

const MINUS = 0x2d;
/** From this length on, a number may not fit into 64 bits. */
const MAX_DIGITS = 19;

export function isInteger(name: Buffer): boolean {
  const first = name[0] === MINUS ? 1 : 0;
  const digits = name.length - first;
  if (digits === 0 || digits > MAX_DIGITS) return false;
  if (digits === MAX_DIGITS || name[first] === 0x30) return parseInteger(name) !== undefined;
  for (let i = first; i < name.length; i++) if (((name[i] as number) ^ 0x30) > 9) return false;
  return true;
}

export function compareIntegers(a: Buffer, b: Buffer): number {
  const [isNegative, isOtherNegative] = [a[0] === MINUS, b[0] === MINUS];
  if (isNegative !== isOtherNegative) return isNegative ? -1 : 1;
  const order = a.length - b.length || Buffer.compare(a, b);
  return isNegative ? -order : order;
}
