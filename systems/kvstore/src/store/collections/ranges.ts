/** Parses the ranges of ZRANGE and related commands (by rank, score or name), and finds them in a sorted set. */
import { EMPTY } from "../../buffers.ts";
import { SYNTAX_ERROR } from "../../reply.ts";
import { type Args, indexRangeWithin, integer, keyword, refusal } from "./arguments.ts";
import { firstIndex } from "./runs.ts";
import { parseBound, parseDecimal, SCORE_BYTES, scoreBytes } from "./scores.ts";
import { nameIn, type ReadableSortedSet } from "./sorted.ts";

export type RangeKind = "rank" | "score" | "name";

/** A range of indexes: `from` inclusive, `to` exclusive. */
export type IndexRange = readonly [from: number, to: number];

/** A parsed range: returns the indexes that it covers in a given set. */
export type Range = (sorted: ReadableSortedSet) => IndexRange;

/** Pass the lower bound first. */
export function rangeOf(kind: RangeKind, first: Buffer | undefined, last: Buffer | undefined): Range {
  if (kind === "rank") {
    const [from, to] = [integer(first), integer(last)];
    return ({ size }) => indexRangeWithin(size, from, to);
  }
  const parse = kind === "score" ? scoreBound : nameBound;
  const [low, high] = [parse(first ?? EMPTY, true), parse(last ?? EMPTY, false)];
  return (sorted) => {
    const from = low(sorted);
    return [from, Math.max(from, high(sorted))];
  };
}

const OPENING_PARENTHESIS = 0x28;

type RankLookup = (sorted: ReadableSortedSet) => number;

/** Parses `1`, `(1` (exclusive) or `-inf`. */
function scoreBound(word: Buffer, isLow: boolean): RankLookup {
  const isOpen = word[0] === OPENING_PARENTHESIS;
  const number = isOpen ? word.subarray(1) : word;
  const score = parseDecimal(number) ?? parseBound(number.toString("latin1"));
  if (score === undefined) throw refusal("min or max is not a float");
  const item = isOpen === isLow ? afterScore(score) : scoreBytes(score);
  return (sorted) => sorted.rankOf(item);
}

/** The bytes of the next higher score, as a search key that sorts after all items with this score. */
function afterScore(score: number): Buffer {
  const bytes = scoreBytes(score);
  let at = SCORE_BYTES - 1;
  while (bytes[at] === 0xff) bytes[at--] = 0;
  bytes[at] = (bytes[at] as number) + 1;
  return bytes;
}

/**
 * Parses `[name`, `(name` (exclusive), and `-` and `+` for the ends. The result only makes sense if the names are in
 * order, as they are among members with equal scores.
 */
function nameBound(word: Buffer, isLow: boolean): RankLookup {
  const sign = String.fromCharCode(word[0] ?? 0);
  const isEnd = sign === "-" || sign === "+";
  if ((isEnd && word.length > 1) || !"-+[(".includes(sign)) throw refusal("min or max not valid string range item");
  if (isEnd) return ({ size }) => (sign === "-" ? 0 : size);
  const startsAfterName = (sign === "(") === isLow;
  const name = startsAfterName ? Buffer.concat([word.subarray(1), Buffer.of(0)]) : word.subarray(1);
  return (sorted) => {
    if (sorted.size === 0) return 0;
    const first = sorted.at(0).subarray(0, SCORE_BYTES);
    return first.equals(sorted.at(sorted.size - 1).subarray(0, SCORE_BYTES))
      ? sorted.rankOf(Buffer.concat([first, name]))
      : firstIndex(sorted.size, (index) => Buffer.compare(nameIn(sorted.at(index)), name) >= 0);
  };
}

/** The properties of a range that the command's name already decides. */
export interface RangeForm {
  readonly kind?: RangeKind;
  readonly isReverse?: boolean;
  readonly isStored?: boolean;
}

export interface Selection {
  readonly withScores: boolean;
  /** The items, in the order asked for. */
  select(sorted: ReadableSortedSet): Iterable<Buffer>;
}

/** Parses min max [BYSCORE|BYLEX] [REV] [LIMIT offset count] [WITHSCORES]. Refuses options that `form` decides. */
export function selectionOf(words: Args, form: RangeForm): Selection {
  const [first, last] = words;
  let { kind, isReverse } = form;
  let [withScores, offset, limit] = [false, 0, -1];
  for (let i = 2; i < words.length; i++) {
    const option = keyword(words[i]);
    if (option === "WITHSCORES" && !form.isStored) withScores = true;
    else if (option === "LIMIT" && i + 2 < words.length) [offset, limit] = [integer(words[++i]), integer(words[++i])];
    else if (option === "REV" && form.isReverse === undefined) isReverse = true;
    else if (option === "BYLEX" && kind === undefined) kind = "name";
    else if (option === "BYSCORE" && kind === undefined) kind = "score";
    else throw refusal(SYNTAX_ERROR);
  }
  kind ??= "rank";
  if (limit !== -1 && kind === "rank")
    throw refusal("syntax error, LIMIT is only supported in combination with either BYSCORE or BYLEX");
  if (withScores && kind === "name") throw refusal("syntax error, WITHSCORES not supported in combination with BYLEX");
  const isBackwards = isReverse && kind !== "rank";
  const range = rangeOf(kind, isBackwards ? last : first, isBackwards ? first : last);
  return { withScores, select: (sorted) => itemsInRange(sorted, range(sorted), { kind, isReverse, offset, limit }) };
}

interface RangeOptions {
  readonly kind: RangeKind | undefined;
  readonly isReverse: boolean | undefined;
  readonly offset: number;
  readonly limit: number;
}

function itemsInRange(
  sorted: ReadableSortedSet,
  indexes: IndexRange,
  { kind, isReverse, offset, limit }: RangeOptions,
): Iterable<Buffer> {
  // In reverse order, ranks count from the last member.
  const [from, to] = isReverse && kind === "rank" ? [sorted.size - indexes[1], sorted.size - indexes[0]] : indexes;
  const count = offset < 0 ? 0 : Math.min(to - from - offset, limit < 0 ? Number.POSITIVE_INFINITY : limit);
  return count <= 0 ? [] : sorted.from(isReverse ? to - 1 - offset : from + offset, isReverse, count);
}
