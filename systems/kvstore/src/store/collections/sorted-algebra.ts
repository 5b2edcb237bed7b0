/** Union, intersection and difference of sorted sets. Members of plain sets count with a score of 1. */

import { compareBytes } from "../../buffers.ts";
import { SYNTAX_ERROR } from "../../reply.ts";
import type { ReadableKeyspace } from "../keyspace.ts";
import { meteredCompare } from "../meter.ts";
import { type Args, decimal, integer, integerFrom, keyword, readOptions, refusal } from "./arguments.ts";
import { checkMemberCount } from "./bounds.ts";
import { typeOf } from "./head.ts";
import { type ReadableMembers, readMembers } from "./members.ts";
import { commonMembers, expectWalks, ownMembers } from "./members-join.ts";
import { scoreIn } from "./scores.ts";
import type { ScoredMember } from "./sorted.ts";

type Aggregate = (sum: number, score: number) => number;

const AGGREGATES: Readonly<Record<string, Aggregate>> = {
  SUM: (sum, score) => orZero(sum + score),
  MIN: (sum, score) => (score < sum ? score : sum),
  MAX: (sum, score) => (score > sum ? score : sum),
};

/** The sum of opposite infinities is 0, as in Redis. */
const orZero = (score: number): number => (Number.isNaN(score) ? 0 : score);

interface Source {
  readonly members: ReadableMembers;
  readonly weight: number;
  /** Whether every member counts with a score of 1. */
  readonly isPlain: boolean;
}

export type Combination = "union" | "inter" | "diff";

interface Form {
  readonly name: string;
  readonly combination: Combination;
  readonly isStored?: boolean;
  readonly isCounted?: boolean;
  /** A stored combination takes AGGREGATE COUNT only with this. */
  readonly isV2?: boolean | undefined;
}

export interface CombinedMembers {
  readonly withScores: boolean;
  /** Stop counting at this number; 0 for no limit. */
  readonly limit: number;
  readonly members: Iterable<ScoredMember>;
}

/** Parses numkeys key [key ...] and the options that `form` allows: WEIGHTS, AGGREGATE, WITHSCORES or LIMIT. */
export function combineSortedSets(space: ReadableKeyspace, args: Args, form: Form): CombinedMembers {
  const number = integer(args[0]);
  if (number < 1) throw refusal(`at least 1 input key is needed for '${form.name}' command`);
  if (number > args.length - 1) throw refusal(SYNTAX_ERROR);
  const found = args.slice(1, 1 + number).map((key) => sourceAt(space, key));
  let weights = found.map(() => 1);
  let [aggregate, withScores, limit] = [AGGREGATES.SUM as Aggregate, false, 0];
  let ignoresScores = false;
  const setAggregate = (word: Buffer): void => {
    ignoresScores = keyword(word) === "COUNT" && (form.isV2 || !form.isStored);
    aggregate = ignoresScores ? (AGGREGATES.SUM as Aggregate) : aggregateOf(word);
  };
  const isWeighted = form.combination !== "diff" && !form.isCounted;
  readOptions(args.slice(1 + number), {
    ...(isWeighted && {
      WEIGHTS: [number, (...words) => (weights = words.map((word) => decimal(word, "weight value is not a float")))],
      AGGREGATE: [1, setAggregate],
    }),
    ...(!form.isStored && !form.isCounted && { WITHSCORES: [0, () => (withScores = true)] }),
    ...(form.isCounted && { LIMIT: [1, (word) => (limit = integerFrom(0, word, "LIMIT can't be negative"))] }),
  });
  const sources = found.map(({ members, isPlain }, i) => ({
    members,
    isPlain: isPlain || ignoresScores,
    weight: weights[i] as number,
  }));
  return { withScores, limit, members: COMBINATIONS[form.combination](sources, aggregate, limit > 0) };
}

function aggregateOf(word: Buffer | undefined): Aggregate {
  const aggregate = AGGREGATES[keyword(word)];
  if (!aggregate) throw refusal(SYNTAX_ERROR);
  return aggregate;
}

function sourceAt(space: ReadableKeyspace, key: Buffer): Omit<Source, "weight"> {
  const stored = space.get(key);
  const isPlain = stored !== undefined && typeOf(stored) === "set";
  return { members: readMembers(space, key, isPlain ? "set" : "zset"), isPlain };
}

const scoreOf = ({ isPlain, weight }: Source, value: Buffer): number => weight * (isPlain ? 1 : scoreIn(value));

const membersOf = ({ members }: Source): ReadableMembers => members;

const bySize = (sources: readonly Source[]): Source[] => [...sources].sort((a, b) => a.members.size - b.members.size);

const COMBINATIONS: Readonly<
  Record<
    Combination,
    (sources: readonly Source[], aggregate: Aggregate, mayEndEarly: boolean) => Iterable<ScoredMember>
  >
> = { union, inter: intersection, diff: difference };

function union(sources: readonly Source[], aggregate: Aggregate): Iterable<ScoredMember> {
  checkMemberCount(sources.reduce((size, { members }) => size + members.size, 0));
  expectWalks(sources.map(membersOf));
  const found = new Map<string, ScoredMember>();
  for (const source of bySize(sources))
    for (const [name, value] of source.members.all()) {
      const id = name.toString("latin1");
      const [before, score] = [found.get(id), orZero(scoreOf(source, value))];
      found.set(id, { name, score: before ? aggregate(before.score, score) : score });
    }
  return found.values();
}

function* intersection(
  sources: readonly Source[],
  aggregate: Aggregate,
  mayEndEarly: boolean,
): Generator<ScoredMember> {
  const [smallest, ...others] = bySize(sources) as [Source, ...Source[]];
  checkMemberCount(smallest.members.size * sources.length);
  for (const [name, value, valueAt] of commonMembers(smallest.members, others.map(membersOf), mayEndEarly)) {
    let score = orZero(scoreOf(smallest, value));
    for (let i = 0; i < others.length; i++) score = aggregate(score, scoreOf(others[i] as Source, valueAt(i)));
    yield { name, score };
  }
}

function* difference([first, ...others]: readonly Source[]): Generator<ScoredMember> {
  if (!first) return;
  checkMemberCount(first.members.size * (1 + others.length));
  for (const [name, value] of ownMembers(first.members, others.map(membersOf)))
    yield { name, score: scoreOf(first, value) };
}

export const inOrder = (members: Iterable<ScoredMember>): ScoredMember[] =>
  [...members].sort(
    meteredCompare((a, b) => (a.score === b.score ? compareBytes(a.name, b.name) : a.score < b.score ? -1 : 1)),
  );
