/** Implements the commands that change sorted sets (stored by sorted.ts). `SORTED_SET_EDITS` lists them by name. */
import { NULL_ARRAY, type Reply, ReplyDouble, ReplyPairs, SYNTAX_ERROR } from "../../reply.ts";
import { clearDestination, type Edit } from "../edit.ts";
import type { Keyspace } from "../keyspace.ts";
import { type Args, at, count, countedKeys, countOption, decimal, keyword, refusal } from "./arguments.ts";
import { checkMemberCount, collectBounded, upTo } from "./bounds.ts";
import { type RangeKind, rangeOf, selectionOf } from "./ranges.ts";
import { formatScore } from "./scores.ts";
import { readSortedSet, type ScoredMember, SortedSet, scoredIn } from "./sorted.ts";
import { type Combination, combineSortedSets } from "./sorted-algebra.ts";

const FLAGS = new Set(["NX", "XX", "CH", "INCR", "GT", "LT"]);
const NO_FLAGS: ReadonlySet<string> = new Set();
const INCR_FLAG: ReadonlySet<string> = new Set(["INCR"]);
/** The ASCII code of "9". A word that begins with a digit or a sign is a score, so it needs no lookup in `FLAGS`. */
const NINE = 0x39;
const isFlag = (word: Buffer): boolean => (word[0] ?? 0) > NINE && FLAGS.has(keyword(word));

export const scoreReply = (score: number): ReplyDouble => new ReplyDouble(formatScore(score));

/** ZADD key [NX|XX] [GT|LT] [CH] [INCR] score member [score member ...] */
function add(space: Keyspace, args: Args, impliedFlags: ReadonlySet<string>): Reply {
  let first = 1;
  while (first < args.length && isFlag(at(args, first))) first++;
  const flags = first === 1 ? impliedFlags : new Set([...args.slice(1, first).map(keyword), ...impliedFlags]);
  const pairs = (args.length - first) / 2;
  if (pairs < 1 || !Number.isInteger(pairs)) throw refusal(SYNTAX_ERROR);
  if (flags.size > 0) checkFlags(flags, pairs);
  const scores = new Array<number>(pairs);
  for (let i = 0; i < pairs; i++) scores[i] = decimal(args[first + 2 * i]);
  const set = new SortedSet(space, at(args, 0));
  const outcome = { added: 0, changed: 0, score: undefined as number | undefined };
  for (let i = 0; i < pairs; i++) {
    const name = at(args, first + 2 * i + 1);
    const old = set.scoreOf(name);
    const next = nextScore(old, scores[i] as number, flags);
    if (next === undefined) continue;
    outcome.score = next;
    if (next === old) continue;
    if (old === undefined) outcome.added++;
    outcome.changed++;
    set.set(name, next, old);
  }
  if (outcome.changed > 0) set.save();
  if (flags.has("INCR")) return outcome.score === undefined ? null : scoreReply(outcome.score);
  return flags.has("CH") ? outcome.changed : outcome.added;
}

function checkFlags(flags: ReadonlySet<string>, pairs: number): void {
  const [isNew, isGreater, isLess] = [flags.has("NX"), flags.has("GT"), flags.has("LT")];
  if (isNew && flags.has("XX")) throw refusal("XX and NX options at the same time are not compatible");
  if ((isNew && (isGreater || isLess)) || (isGreater && isLess))
    throw refusal("GT, LT, and/or NX options at the same time are not compatible");
  if (flags.has("INCR") && pairs > 1) throw refusal("INCR option supports a single increment-element pair");
}

/** Returns the score to store; undefined when the flags forbid the change. */
function nextScore(old: number | undefined, score: number, flags: ReadonlySet<string>): number | undefined {
  if (old === undefined) return flags.has("XX") ? undefined : score;
  if (flags.has("NX")) return undefined;
  const next = flags.has("INCR") ? old + score : score;
  if (Number.isNaN(next)) throw refusal("resulting score is not a number (NaN)");
  return (flags.has("LT") && next >= old) || (flags.has("GT") && next <= old) ? undefined : next;
}

const remove: Edit = (space, [key, ...names]) => {
  const set = new SortedSet(space, key as Buffer);
  const removed = names.filter((name) => set.delete(name)).length;
  if (removed > 0) set.save();
  return removed;
};

const removeRange =
  (kind: RangeKind): Edit =>
  (space, args) => {
    const range = rangeOf(kind, args[1], args[2]);
    const set = new SortedSet(space, at(args, 0));
    const [from, to] = range(set.items);
    checkMemberCount(to - from);
    if (from === to) return 0;
    set.take(from, to);
    set.save();
    return to - from;
  };

type End = "MIN" | "MAX";

/** Removes up to `maxCount` members from one end, the outermost first. */
function popMembers(set: SortedSet, end: End, maxCount: number): readonly ScoredMember[] {
  const number = Math.min(maxCount, set.size);
  checkMemberCount(number);
  // Check that all of them fit into a reply before any is removed.
  if (number > 1) collectBounded(upTo(number, set.items.from(end === "MIN" ? 0 : set.size - number)));
  const taken = end === "MIN" ? set.take(0, number) : [...set.take(set.size - number, set.size)].reverse();
  if (taken.length > 0) set.save();
  return taken;
}

export const pairOf = ({ name, score }: ScoredMember) => [name, scoreReply(score)] as const;

const pop =
  (end: End): Edit =>
  (space, [key, number]) => {
    const maxCount = number === undefined ? 1 : count(number);
    const taken = popMembers(new SortedSet(space, key as Buffer), end, maxCount).map(pairOf);
    return number === undefined ? taken.flat() : new ReplyPairs(taken);
  };

/** ZMPOP numkeys key [key ...] MIN|MAX [COUNT count] */
const popFirst: Edit = (space, args) => {
  const [keys, [word, ...options]] = countedKeys(args);
  const end = keyword(word);
  if (end !== "MIN" && end !== "MAX") throw refusal(SYNTAX_ERROR);
  const maxCount = countOption(options);
  for (const key of keys) {
    const set = new SortedSet(space, key);
    if (set.size > 0) return [key, popMembers(set, end, maxCount).map(pairOf)];
  }
  return NULL_ARRAY;
};

/** Replaces whatever is at `key` by the members, whose names must differ. */
export function storeSorted(space: Keyspace, key: Buffer, members: readonly ScoredMember[]): Reply {
  clearDestination(space, key, members.length);
  const set = new SortedSet(space, key);
  set.fill(members);
  set.save();
  return members.length;
}

const storeCombined =
  (name: string, combination: Combination): Edit =>
  (space, [target, ...args], isV2) =>
    storeSorted(space, target as Buffer, [
      ...combineSortedSets(space, args, { name, combination, isStored: true, isV2 }).members,
    ]);

/** Arguments: destination, source, and a range as for ZRANGE. */
const storeRange: Edit = (space, [target, source, ...words]) => {
  const { select } = selectionOf(words, { isStored: true });
  const found: ScoredMember[] = [];
  for (const item of select(readSortedSet(space, source as Buffer))) {
    found.push(scoredIn(item));
    checkMemberCount(found.length);
  }
  return storeSorted(space, target as Buffer, found);
};

export const SORTED_SET_EDITS = {
  zadd: (space, args) => add(space, args, NO_FLAGS),
  zincrby: (space, args) => add(space, args, INCR_FLAG),
  zrem: remove,
  zremrangebyrank: removeRange("rank"),
  zremrangebyscore: removeRange("score"),
  zremrangebylex: removeRange("name"),
  zpopmin: pop("MIN"),
  zpopmax: pop("MAX"),
  zmpop: popFirst,
  zunionstore: storeCombined("zunionstore", "union"),
  zinterstore: storeCombined("zinterstore", "inter"),
  zdiffstore: storeCombined("zdiffstore", "diff"),
  zrangestore: storeRange,
} as const satisfies Record<string, Edit>;
