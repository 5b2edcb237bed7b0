/** Parses arguments the way Redis does. An invalid argument throws the error that the client receives. */

import { EMPTY, wordOf } from "../../buffers.ts";
import { KvStoreError } from "../../errors.ts";
import { NOT_A_FLOAT, NOT_AN_INTEGER, type ReplyError, SYNTAX_ERROR } from "../../reply.ts";
import { parseInteger, parseShort } from "../encoding/numbers.ts";
import { parseDecimal } from "./scores.ts";

/** The arguments after the command's name. */
export type Args = readonly Buffer[];

export const MAX_LONG = 2n ** 63n - 1n;

export const refusal = (reply: ReplyError | string): KvStoreError =>
  new KvStoreError("bad-arguments", typeof reply === "string" ? `ERR ${reply}` : reply.message);

/** The argument at `index`. The arity was checked before, so it exists. */
export const at = (args: Args, index: number): Buffer => args[index] ?? EMPTY;

/** The word as Redis' errors quote it: up to the first zero byte. */
export const quoted = (word: Buffer | undefined): string => String(word).split("\0", 1)[0] as string;

const LOWER_CASE_A = 0x61;
const MAX_KEYWORD_BYTES = 24;

/** The word in upper case. Clients mostly send it so, and then it needs no conversion, which calls into native code. */
export function keyword(word: Buffer | undefined): string {
  if (!word) return "";
  let isUpperCase = word.length <= MAX_KEYWORD_BYTES;
  for (let i = 0; isUpperCase && i < word.length; i++) isUpperCase = (word[i] as number) < LOWER_CASE_A;
  return isUpperCase ? wordOf(word) : wordOf(word).toUpperCase();
}

/** Parses an integer. Values beyond 2^53 are rounded, which is harmless: no collection here has so many members. */
export function integer(word: Buffer | undefined, errorReply: ReplyError | string = NOT_AN_INTEGER): number {
  const short = parseShort(word ?? EMPTY);
  if (short !== undefined) return short;
  const value = parseInteger(word ?? EMPTY);
  if (value === undefined) throw refusal(errorReply);
  return Number(value);
}

export function integerFrom(min: number, word: Buffer | undefined, errorReply: string): number {
  const value = integer(word, errorReply);
  if (value < min) throw refusal(errorReply);
  return value;
}

export const count = (word: Buffer | undefined): number =>
  integerFrom(0, word, "value is out of range, must be positive");

export function decimal(word: Buffer | undefined, errorReply: ReplyError | string = NOT_A_FLOAT): number {
  const value = parseDecimal(word ?? EMPTY);
  if (value === undefined) throw refusal(errorReply);
  return value;
}

/** By option name: how many arguments follow it, and a function that takes them. */
export type Options = Readonly<Record<string, readonly [words: number, take: (...words: Buffer[]) => void]>>;

/** Throws a syntax error for an unknown option, or for one whose arguments are missing. */
export function readOptions(words: Args, options: Options): void {
  for (let i = 0; i < words.length;) {
    const [length, take] = options[keyword(words[i])] ?? [Number.POSITIVE_INFINITY, () => {}];
    if (i + length >= words.length) throw refusal(SYNTAX_ERROR);
    take(...words.slice(i + 1, i + 1 + length));
    i += 1 + length;
  }
}

/** Reads a number of keys, then that many keys. Returns the keys and the arguments after them. */
export function countedKeys(
  args: Args,
  tooMany: ReplyError | string = SYNTAX_ERROR,
): readonly [keys: Args, rest: Args] {
  const keys = integerFrom(1, args[0], "numkeys should be greater than 0");
  if (keys > args.length - 1) throw refusal(tooMany);
  return [args.slice(1, 1 + keys), args.slice(1 + keys)];
}

/** Reads [COUNT count], which may occur once. Returns 1 without it. */
export function countOption(words: Args): number {
  let parsedCount: number | undefined;
  const take = (number: Buffer): void => {
    if (parsedCount !== undefined) throw refusal(SYNTAX_ERROR);
    parsedCount = integerFrom(1, number, "count should be greater than 0");
  };
  readOptions(words, { COUNT: [1, take] });
  return parsedCount ?? 1;
}

/** Parses a 64-bit integer other than -2^63, which can't be negated. */
export function negatable(word: Buffer): bigint {
  const value = parseInteger(word);
  if (value === undefined) throw refusal(NOT_AN_INTEGER);
  if (value < -MAX_LONG) throw refusal(`value is out of range, value must between -${MAX_LONG} and ${MAX_LONG}`);
  return value;
}

export interface RandomCount {
  /** Negative: that many members, with repetitions. Undefined: a single member, not in a list. */
  readonly count: number | undefined;
  readonly withValues: boolean;
}

/** Reads the arguments after the key of SRANDMEMBER, HRANDFIELD and ZRANDMEMBER. */
export function randomCount(words: Args, valuesWord?: string): RandomCount {
  if (words.length === 0) return { count: undefined, withValues: false };
  if (!valuesWord && words.length > 1) throw refusal(SYNTAX_ERROR);
  const value = negatable(words[0] as Buffer);
  const withValues = words.length > 1;
  if (withValues && (words.length > 2 || keyword(words[1]) !== valuesWord)) throw refusal(SYNTAX_ERROR);
  if (withValues && (value < -MAX_LONG / 2n || value > MAX_LONG / 2n)) throw refusal("value is out of range");
  return { count: Number(value), withValues };
}

/** Converts an inclusive range, whose negative numbers count from the end, into a half-open range of indexes. */
export function indexRangeWithin(size: number, first: number, last: number): readonly [from: number, to: number] {
  const from = Math.max(0, first < 0 ? size + first : first);
  const to = Math.min(size, (last < 0 ? size + last : last) + 1);
  return from < to ? [from, to] : [0, 0];
}
