/** INCREX: adds to a number within bounds, and changes its expiry. */
import { EMPTY, fromLatin1, latin1, wordOf } from "../../buffers.ts";
import { NOT_A_FLOAT, NOT_AN_INTEGER, type Reply, ReplyDouble } from "../../reply.ts";
import { type Args, at, integer, MAX_LONG, refusal } from "../collections/arguments.ts";
import { PIECE_BYTES, rangeIn } from "../collections/strings.ts";
import { type Edit, reportAs } from "../edit.ts";
import * as longDouble from "../encoding/long-double.ts";
import { parseInteger } from "../encoding/numbers.ts";
import { expiryIn, storedValue } from "../encoding/value.ts";
import type { Keyspace } from "../keyspace.ts";

/** `add` and `subtract` are undefined if the type can't hold the result. */
export interface Arithmetic<T> {
  readonly event: string;
  readonly zero: T;
  readonly min: T;
  readonly max: T;
  /** Completes "... is not". */
  readonly description: string;
  readonly overflowError: string;
  /** Throws unless the word is a finite number. */
  value(word: Buffer): T;
  /** Undefined if the word is no number. It may be infinite. */
  bound(word: Buffer): T | undefined;
  add(a: T, b: T): T | undefined;
  subtract(a: T, b: T): T | undefined;
  isLess(a: T, b: T): boolean;
  format(value: T): string;
  reply(value: T): Reply;
}

const within64Bits = (value: bigint): bigint | undefined => (value === BigInt.asIntN(64, value) ? value : undefined);

export const INTEGERS: Arithmetic<bigint> = {
  event: "incrby",
  zero: 0n,
  min: -MAX_LONG - 1n,
  max: MAX_LONG,
  description: "an integer or out of range",
  overflowError: "applied increment would overflow",
  value: (word) => {
    const value = parseInteger(word);
    if (value === undefined) throw refusal(NOT_AN_INTEGER);
    return value;
  },
  bound: parseInteger,
  add: (a, b) => within64Bits(a + b),
  subtract: (a, b) => within64Bits(a - b),
  isLess: (a, b) => a < b,
  format: String,
  reply: (value) => value,
};

/** So large that no difference from it fits into the format. */
const INFINITY = { ...longDouble.MAX, exponent: longDouble.MAX.exponent + 2 };

export const FLOATS: Arithmetic<longDouble.LongDouble> = {
  event: "incrbyfloat",
  zero: { mantissa: 0n, exponent: 0 },
  min: longDouble.negated(longDouble.MAX),
  max: longDouble.MAX,
  description: "a valid float",
  overflowError: "applied increment would be Infinity",
  value: (word) => {
    const value = longDouble.parse(latin1(word));
    if (value === undefined) throw refusal(NOT_A_FLOAT);
    if (value === "infinite") throw refusal("value cannot be Infinity");
    return value;
  },
  bound: (word) => {
    const text = latin1(word);
    const value = longDouble.parse(text);
    return value !== "infinite" ? value : text.startsWith("-") ? longDouble.negated(INFINITY) : INFINITY;
  },
  add: longDouble.add,
  subtract: (a, b) => longDouble.add(a, longDouble.negated(b)),
  isLess: longDouble.isLess,
  format: longDouble.format,
  reply: (value) => new ReplyDouble(longDouble.format(value)),
};

/**
 * Arguments: key; flags (F for floats, S for SATURATE, P for PERSIST, E for ENX); the increment; then the lower bound,
 * the upper bound and the expiry in milliseconds since 1970, each of which may be empty.
 */
export const incrementWithin: Edit = (space, args) =>
  at(args, 1).includes("F") ? increment(FLOATS, space, args) : increment(INTEGERS, space, args);

function increment<T>(numbers: Arithmetic<T>, space: Keyspace, args: Args): Reply {
  const [key, flags, by] = [at(args, 0), wordOf(at(args, 1)), numbers.value(at(args, 2))];
  const [min, max] = [numbers.bound(at(args, 3)) ?? numbers.min, numbers.bound(at(args, 4)) ?? numbers.max];
  const old = space.get(key);
  // One piece is enough: no number is that long.
  const before = old ? numbers.value(rangeIn(space.parts, old, 0, PIECE_BYTES)) : numbers.zero;
  let after = numbers.add(before, by);
  if (after === undefined || numbers.isLess(after, min) || numbers.isLess(max, after)) {
    if (!flags.includes("S")) return [numbers.reply(before), numbers.reply(numbers.zero)];
    const isTooLow = after === undefined ? numbers.isLess(by, numbers.zero) : numbers.isLess(after, min);
    after = isTooLow ? min : max;
  }
  const applied = numbers.subtract(after, before);
  if (applied === undefined) throw refusal(numbers.overflowError);
  const [expiresAt, event] = nextExpiry(old && expiryIn(old), flags, args[5]);
  reportAs(space, `${numbers.event} ${event}`);
  if (expiresAt !== undefined && expiresAt <= space.now) space.remove(key);
  else space.put(key, storedValue(fromLatin1(numbers.format(after)), expiresAt), old);
  return [numbers.reply(after), numbers.reply(applied)];
}

function nextExpiry(
  current: number | undefined,
  flags: string,
  requested: Buffer = EMPTY,
): readonly [expiresAt: number | undefined, event: string] {
  if (current !== undefined && flags.includes("P")) return [undefined, "persist"];
  const isKept = requested.length === 0 || (current !== undefined && flags.includes("E"));
  return isKept ? [current, ""] : [integer(requested), "expire"];
}
