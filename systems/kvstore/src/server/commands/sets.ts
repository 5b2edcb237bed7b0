/** Redis' set commands, such as SADD and SMEMBERS. */
import { type Reply, ReplySet, SYNTAX_ERROR } from "../../reply.ts";
import { countedKeys, integerFrom, readOptions } from "../../store/collections/arguments.ts";
import { collectBounded } from "../../store/collections/bounds.ts";
import { newSeed } from "../../store/collections/random.ts";
import { difference, intersection, union } from "../../store/collections/set-algebra.ts";
import { setsAt } from "../../store/collections/sets.ts";
import type { ReadableKeyspace } from "../../store/keyspace.ts";
import { exemptFromMemoryLimit } from "../../store/meter.ts";
import { type Args, at, keysCounted, type ReadCommand } from "../command.ts";
import type { Command } from "../session/command.ts";
import { edit } from "./edits.ts";
import { randomMemberCommand, readCommandFor, scanCommand } from "./members.ts";

const read = readCommandFor("set");

const combineCommand = (
  name: string,
  summary: string,
  combine: (sets: ReturnType<typeof setsAt>) => Iterable<Buffer>,
): ReadCommand => ({
  kind: "read",
  name,
  arity: -2,
  keys: [1, -1, 1],
  summary,
  run: (space, keys) => new ReplySet(collectBounded(combine(setsAt(space, keys)))),
});

/** SINTERCARD numkeys key [key ...] [LIMIT limit] */
function countCommon(space: ReadableKeyspace, args: Args): Reply {
  const [keys, rest] = countedKeys(args, "Number of keys can't be greater than number of args");
  let limit = 0;
  readOptions(rest, { LIMIT: [1, (word) => (limit = integerFrom(0, word, "LIMIT can't be negative"))] });
  let common = 0;
  for (const _ of exemptFromMemoryLimit(intersection(setsAt(space, keys), limit > 0))) if (++common === limit) break;
  return common;
}

export const SET_COMMANDS: readonly Command[] = [
  edit({ name: "sadd", arity: -3, flags: ["fast"], summary: "Adds members to a set." }),
  edit({
    name: "srem",
    arity: -3,
    flags: ["fast"],
    freesSpace: "now",
    summary: "Removes members of a set.",
  }),
  edit({
    name: "smove",
    arity: 4,
    flags: ["fast", "allow-oom"],
    keys: [1, 2, 1],
    summary: "Moves a member to another set.",
  }),
  edit({
    name: "spop",
    arity: -2,
    flags: ["fast"],
    freesSpace: "now",
    summary: "Removes random members and returns them.",
    prepare: (args) => (args.length > 2 ? SYNTAX_ERROR : [Buffer.from(newSeed()), ...args]),
  }),
  ...["sinterstore", "sunionstore", "sdiffstore"].map((name) =>
    edit({
      name,
      arity: -3,
      flags: ["touch"],
      keys: [1, -1, 1],
      summary: `Stores what ${name.slice(0, -5).toUpperCase()} returns.`,
    }),
  ),
  read({
    name: "smembers",
    arity: 2,
    summary: "Returns all members.",
    run: (set) => new ReplySet(collectBounded(set.all(), ([name]) => name)),
  }),
  combineCommand("sinter", "Returns the members that all sets have.", intersection),
  combineCommand("sunion", "Returns the members of all sets.", union),
  combineCommand("sdiff", "Returns the members that only the first set has.", difference),
  {
    kind: "read",
    name: "sintercard",
    arity: -3,
    keysIn: keysCounted(),
    summary: "Counts the members that all sets have.",
    run: countCommon,
  },
  read({
    name: "sismember",
    arity: 3,
    flags: ["fast"],
    summary: "Tells whether a set has a member.",
    run: (set, args) => (set.get(at(args, 0)) ? 1 : 0),
  }),
  read({
    name: "smismember",
    arity: -3,
    flags: ["fast"],
    summary: "Tells which members a set has.",
    run: (set, args) => args.map((name) => (set.get(name) ? 1 : 0)),
  }),
  read({
    name: "scard",
    arity: 2,
    flags: ["fast"],
    summary: "Counts the members of a set.",
    run: (set) => set.size,
  }),
  scanCommand("set", "sscan", ([name]) => [name]),
  randomMemberCommand("set", "srandmember"),
];
