/** Parses the ranges of ZRANGE and related commands (by rank, score or name), and finds them in a sorted set. */
import { SYNTAX_ERROR } from "../../reply.ts";
import { type Args, indexRangeWithin, integer, readOptions, refusal } from "./arguments.ts";
import { firstIndex } from "./runs.ts";
import { parseBound, SCORE_BYTES, scoreBytes } from "./scores.ts";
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
  const [low, high] = [parse(first, true), parse(last, false)];
  return (sorted) => {
    const from = low(sorted);
    return [from, Math.max(from, high(sorted))];
  };
}

type RankLookup = (sorted: ReadableSortedSet) => number;

/** Parses `1`, `(1` (exclusive) or `-inf`. */
function scoreBound(word: Buffer | undefined, isLow: boolean): RankLookup {
  const text = word?.toString("latin1") ?? "";
  const isOpen = text.startsWith("(");
  const score = parseBound(isOpen ? text.slice(1) : text);
  if (score === undefined) throw refusal("min or max is not a float");
  const item = isOpen === isLow ? afterScore(score) : scoreBytes(score);
  return (sorted) => sorted.rankOf(item);
}

/** The bytes of the next higher score, as a search key that sorts after all items with this score. */
function afterScore(score: number): Buffer {
  const bytes = scoreBytes(score);
  bytes.writeBigUInt64BE(bytes.readBigUInt64BE() + 1n);
  return bytes;
}

/**
 * Parses `[name`, `(name` (exclusive), and `-` and `+` for the ends. The result only makes sense if the names are in
 * order, as they are among members with equal scores.
 */
function nameBound(word: Buffer | undefined, isLow: boolean): RankLookup {
  const sign = String.fromCharCode(word?.[0] ?? 0);
  const isEnd = sign === "-" || sign === "+";
  if (!word || (isEnd && word.length > 1) || !"-+[(".includes(sign))
    throw refusal("min or max not valid string range item");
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
export function selectionOf([first, last, ...words]: Args, form: RangeForm): Selection {
  let { kind, isReverse } = form;
  let [withScores, offset, limit] = [false, 0, -1];
  if (words.length > 0)
    readOptions(words, {
      ...(!form.isStored && { WITHSCORES: [0, () => (withScores = true)] }),
      LIMIT: [2, (from, count) => ([offset, limit] = [integer(from), integer(count)])],
      ...(isReverse === undefined && { REV: [0, () => (isReverse = true)] }),
      ...(kind === undefined && {
        BYLEX: [0, () => (kind = kindOnce(kind, "name"))],
        BYSCORE: [0, () => (kind = kindOnce(kind, "score"))],
      }),
    });
  kind ??= "rank";
  if (limit !== -1 && kind === "rank")
    throw refusal("syntax error, LIMIT is only supported in combination with either BYSCORE or BYLEX");
  if (withScores && kind === "name") throw refusal("syntax error, WITHSCORES not supported in combination with BYLEX");
  const isBackwards = isReverse && kind !== "rank";
  const range = rangeOf(kind, isBackwards ? last : first, isBackwards ? first : last);
  return { withScores, select: (sorted) => itemsInRange(sorted, range(sorted), { kind, isReverse, offset, limit }) };
}

function kindOnce(before: RangeKind | undefined, kind: RangeKind): RangeKind {
  if (before !== undefined) throw refusal(SYNTAX_ERROR);
  return kind;
}

interface RangeOptions {
  readonly kind: RangeKind | undefined;
  readonly isReverse: boolean | undefined;
  readonly offset: number;
  readonly limit: number;
}

function* itemsInRange(
  sorted: ReadableSortedSet,
  indexes: IndexRange,
  { kind, isReverse, offset, limit }: RangeOptions,
): Generator<Buffer> {
  // In reverse order, ranks count from the last member.
  const [from, to] = isReverse && kind === "rank" ? [sorted.size - indexes[1], sorted.size - indexes[0]] : indexes;
  let left = offset < 0 ? 0 : Math.min(to - from - offset, limit < 0 ? Number.POSITIVE_INFINITY : limit);
  if (left <= 0) return;
  for (const item of sorted.from(isReverse ? to - 1 - offset : from + offset, isReverse)) {
    yield item;
    if (--left <= 0) return;
  }
}
