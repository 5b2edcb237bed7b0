/** Redis' sorted set commands, such as ZADD and ZRANGE. */
import { NULL_ARRAY, type Reply, ReplyPairs, SYNTAX_ERROR, wrongArity } from "../../reply.ts";
import { collectBounded } from "../../store/collections/bounds.ts";
import { readMembers } from "../../store/collections/members.ts";
import { type RangeForm, type RangeKind, rangeOf, selectionOf } from "../../store/collections/ranges.ts";
import { formatScore, scoreIn } from "../../store/collections/scores.ts";
import { nameIn, readSortedSet, type ScoredMember, scoredIn } from "../../store/collections/sorted.ts";
import { type Combination, combineSortedSets, inOrder } from "../../store/collections/sorted-algebra.ts";
import { pairOf, scoreReply } from "../../store/collections/sorted-edits.ts";
import { exemptFromMemoryLimit } from "../../store/meter.ts";
import { type Args, at, hasWord, keysCounted, keyword, type ReadCommand } from "../command.ts";
import type { Command } from "../session/command.ts";
import { edit } from "./edits.ts";
import { randomMemberCommand, readCommandFor, scanCommand } from "./members.ts";

const read = readCommandFor("zset");

const membersReply = (members: Iterable<ScoredMember>, withScores: boolean): Reply =>
  withScores ? new ReplyPairs(collectBounded(members, pairOf)) : collectBounded(members, ({ name }) => name);

const range = (name: string, summary: string, form: RangeForm): ReadCommand => ({
  kind: "read",
  name,
  arity: -4,
  keys: [1, 1, 1],
  summary,
  run: (space, [key, ...words]) => {
    const { withScores, select } = selectionOf(words, form);
    const items = select(readSortedSet(space, key as Buffer));
    return withScores
      ? new ReplyPairs(collectBounded(items, (item) => pairOf(scoredIn(item))))
      : collectBounded(items, nameIn);
  },
});

const countCommand = (name: string, summary: string, kind: RangeKind): ReadCommand => ({
  kind: "read",
  name,
  arity: 4,
  flags: ["fast"],
  keys: [1, 1, 1],
  summary,
  run: (space, args) => {
    const [from, to] = rangeOf(kind, args[1], args[2])(readSortedSet(space, at(args, 0)));
    return to - from;
  },
});

const rank = (name: string, summary: string, isReverse: boolean): ReadCommand => ({
  kind: "read",
  name,
  arity: -3,
  flags: ["fast"],
  keys: [1, 1, 1],
  summary,
  run: (space, args) => {
    if (args.length > 3) return wrongArity(name);
    const withScore = args.length === 3;
    if (withScore && keyword(args[2]) !== "WITHSCORE") return SYNTAX_ERROR;
    const score = readMembers(space, at(args, 0), "zset").get(at(args, 1));
    if (!score) return withScore ? NULL_ARRAY : null;
    const sorted = readSortedSet(space, at(args, 0));
    const position = sorted.rankOf(Buffer.concat([score, at(args, 1)]));
    const index = isReverse ? sorted.size - 1 - position : position;
    return withScore ? [index, scoreReply(scoreIn(score))] : index;
  },
});

const combineCommand = (name: string, summary: string, combination: Combination): ReadCommand => ({
  kind: "read",
  name,
  arity: -3,
  keys: [0, 0, 0],
  keysIn: keysCounted(),
  summary,
  run: (space, args) => {
    const { members, withScores } = combineSortedSets(space, args, { name, combination });
    return membersReply(inOrder(members), withScores);
  },
});

const aggregatesByCount = (args: Args): boolean => hasWord(args.slice(1 + keysCounted(1)(args).length), "COUNT");

const storeCommand = (name: string, summary: string, needsV2: (args: Args) => boolean = () => false) =>
  edit({ name, arity: -4, flags: ["touch"], summary, keysIn: keysCounted(1), needsV2 });

const removeRange = (name: string, summary: string) => edit({ name, arity: 4, freesSpace: "now", summary });

const pop = (name: string, summary: string) =>
  edit({
    name,
    arity: -2,
    flags: ["fast"],
    freesSpace: "now",
    summary,
    prepare: (args: Args) => (args.length > 2 ? SYNTAX_ERROR : args),
  });

export const SORTED_SET_COMMANDS: readonly Command[] = [
  edit({
    name: "zadd",
    arity: -4,
    flags: ["fast"],
    summary: "Adds members with their scores, or changes scores.",
  }),
  edit({ name: "zincrby", arity: 4, flags: ["fast"], summary: "Adds to a member's score." }),
  edit({ name: "zrem", arity: -3, flags: ["fast"], freesSpace: "now", summary: "Removes members." }),
  removeRange("zremrangebyrank", "Removes the members in a range of ranks."),
  removeRange("zremrangebyscore", "Removes the members in a score range."),
  removeRange("zremrangebylex", "Removes a lexicographic range of members."),
  pop("zpopmin", "Removes the members with the lowest scores and returns them."),
  pop("zpopmax", "Removes the members with the highest scores and returns them."),
  edit({
    name: "zmpop",
    arity: -4,
    keys: [0, 0, 0],
    keysIn: keysCounted(),
    freesSpace: "now",
    summary: "Removes members from the first sorted set that has some.",
  }),
  storeCommand("zunionstore", "Stores the members of all sorted sets.", aggregatesByCount),
  storeCommand("zinterstore", "Stores the members that all sorted sets have.", aggregatesByCount),
  storeCommand("zdiffstore", "Stores the members that only the first sorted set has."),
  edit({
    name: "zrangestore",
    arity: -5,
    flags: ["touch"],
    keys: [1, 2, 1],
    summary: "Stores a range of members.",
  }),
  range("zrange", "Returns a range of members.", {}),
  range("zrevrange", "Returns a range of members, the highest score first.", { kind: "rank", isReverse: true }),
  range("zrangebyscore", "Returns the members in a score range.", { kind: "score", isReverse: false }),
  range("zrevrangebyscore", "Returns the members in a score range, the highest first.", {
    kind: "score",
    isReverse: true,
  }),
  range("zrangebylex", "Returns a lexicographic range of members.", { kind: "name", isReverse: false }),
  range("zrevrangebylex", "Returns a lexicographic range of members, the last first.", {
    kind: "name",
    isReverse: true,
  }),
  countCommand("zcount", "Counts the members in a score range.", "score"),
  countCommand("zlexcount", "Counts the members in a lexicographic range.", "name"),
  rank("zrank", "Returns a member's rank.", false),
  rank("zrevrank", "Returns a member's rank, counted from the highest score.", true),
  combineCommand("zunion", "Returns the members of all sorted sets.", "union"),
  combineCommand("zinter", "Returns the members that all sorted sets have.", "inter"),
  combineCommand("zdiff", "Returns the members that only the first sorted set has.", "diff"),
  {
    kind: "read",
    name: "zintercard",
    arity: -3,
    keys: [0, 0, 0],
    keysIn: keysCounted(),
    summary: "Counts the members that all sorted sets have.",
    run: (space, args) => {
      const form = { name: "zintercard", combination: "inter", isCounted: true } as const;
      const { members, limit } = combineSortedSets(space, args, form);
      let common = 0;
      for (const _ of exemptFromMemoryLimit(members)) if (++common === limit) break;
      return common;
    },
  },
  read({
    name: "zscore",
    arity: 3,
    flags: ["fast"],
    summary: "Returns a member's score.",
    run: (set, args) => scoreOrNull(set.get(at(args, 0))),
  }),
  read({
    name: "zmscore",
    arity: -3,
    flags: ["fast"],
    summary: "Returns the scores of members.",
    run: (set, names) => names.map((name) => scoreOrNull(set.get(name))),
  }),
  read({
    name: "zcard",
    arity: 2,
    flags: ["fast"],
    summary: "Counts the members of a sorted set.",
    run: (set) => set.size,
  }),
  scanCommand("zset", "zscan", ([name, score]) => [name, formatScore(scoreIn(score))]),
  randomMemberCommand("zset", "zrandmember", "WITHSCORES", (score) => scoreReply(scoreIn(score))),
];

function scoreOrNull(score: Buffer | undefined): Reply {
  return score ? scoreReply(scoreIn(score)) : null;
}
