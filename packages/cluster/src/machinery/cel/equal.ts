/** Equality in CEL, the Common Expression Language. Numbers of different types can be equal. */
import { isDeepStrictEqual } from "node:util";

export function isSame(a: unknown, b: unknown): boolean {
  const [left, right] = [primitiveOf(a), primitiveOf(b)];
  // biome-ignore lint/suspicious/noDoubleEquals: `1n == 1` is true, as in CEL, and `1n === 1` is not.
  return isNumber(left) && isNumber(right) ? left == right : isDeepStrictEqual(left, right);
}

const isNumber = (value: unknown): value is number | bigint => typeof value === "number" || typeof value === "bigint";

/** Unwraps durations, timestamps and unsigned integers, whose value is hidden from `isDeepStrictEqual`. */
const primitiveOf = (value: unknown): unknown =>
  typeof value === "object" && value !== null && !Array.isArray(value) ? value.valueOf() : value;
