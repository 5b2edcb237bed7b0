/** Commands that change sets. */

import { EMPTY } from "../../buffers.ts";
import type { Reply } from "../../reply.ts";
import { ReplySet } from "../../reply.ts";
import { clearDestination, type Edit } from "../edit.ts";
import { varintEnd } from "../encoding/bytes.ts";
import type { Keyspace, ReadableKeyspace } from "../keyspace.ts";
import { type Args, at, count } from "./arguments.ts";
import { collectBounded } from "./bounds.ts";
import { areIntegers, compareIntegers, isInteger } from "./integers.ts";
import { Members, type PackingLimits, readMembers } from "./members.ts";
import { pickRandom, randomSourceFrom } from "./random.ts";
import { decodeRun, encodeRun, itemEnd } from "./runs.ts";
import { difference, intersection, union } from "./set-algebra.ts";

/** A packed set of integers is kept in numeric order, as in Redis. */
const LIMITS: PackingLimits = {
  members: 512,
  bytes: 64,
  insertionOffset: (run, name) => (isInteger(name) ? insertionPointOfInteger(run, name) : run.length),
  afterRemoval: (run, name) => (isInteger(name as Buffer) ? run : sortedIfIntegers(run)),
};

/** Returns the position in numeric order or, if the set has non-integer members, the end. */
function insertionPointOfInteger(run: Buffer, name: Buffer): number {
  if (!areIntegers(run)) return run.length;
  let at = 0;
  while (at < run.length && compareIntegers(run, name, varintEnd(run, at), itemEnd(run, at)) <= 0)
    at = itemEnd(run, itemEnd(run, at));
  return at;
}

/** Sorts the set numerically once its last non-integer member is gone. */
function sortedIfIntegers(run: Buffer): Buffer {
  if (!areIntegers(run)) return run;
  const names = decodeRun(run).filter((_, i) => i % 2 === 0);
  return encodeRun(names.sort(compareIntegers).flatMap((name) => [name, EMPTY]));
}

const openSet = (space: Keyspace, key: Buffer): Members => new Members(space, key, "set", LIMITS);

const add: Edit = (space, [key = EMPTY, ...names]) => {
  const set = openSet(space, key);
  const added = names.filter((name) => set.get(name) === undefined && set.set(name, EMPTY, true)).length;
  if (added > 0) set.save();
  return added;
};

const remove: Edit = (space, [key = EMPTY, ...names]) => {
  const set = openSet(space, key);
  const removed = names.filter((name) => set.delete(name)).length;
  if (removed > 0) set.save();
  return removed;
};

/** Arguments: from, to, member. */
const move: Edit = (space, args) => {
  const [from, to, name] = [at(args, 0), at(args, 1), at(args, 2)];
  const source = openSet(space, from);
  if (source.size === 0) return 0;
  const target = openSet(space, to);
  if (source.get(name) === undefined) return 0;
  if (from.equals(to)) return 1;
  source.delete(name);
  source.save();
  if (target.set(name, EMPTY)) target.save();
  return 1;
};

/** Arguments: seed, key, and how many members to remove; without a number, one member is returned by itself. */
const pop: Edit = (space, [seed = EMPTY, key = EMPTY, number]) => {
  const popCount = number === undefined ? 1 : count(number);
  const set = openSet(space, key);
  const names = collectBounded(pickRandom(set, popCount, randomSourceFrom(seed)), ([name]) => name);
  for (const name of names) set.delete(name);
  if (names.length > 0) set.save();
  return number === undefined ? (names[0] ?? null) : new ReplySet(names);
};

/** Replaces whatever is at `key` by the members. */
function storeSet(space: Keyspace, key: Buffer, names: readonly Buffer[]): Reply {
  clearDestination(space, key, names.length);
  const set = openSet(space, key);
  for (const name of names) set.set(name, EMPTY);
  set.save();
  return names.length;
}

type Combine = (sets: ReturnType<typeof setsAt>) => readonly Buffer[];

export const setsAt = (space: ReadableKeyspace, keys: Args) => keys.map((key) => readMembers(space, key, "set"));

const storeCombined =
  (combine: Combine): Edit =>
  (space, [target = EMPTY, ...keys]) =>
    storeSet(space, target, combine(setsAt(space, keys)));

export const SET_EDITS = {
  sadd: add,
  srem: remove,
  smove: move,
  spop: pop,
  sinterstore: storeCombined((sets) => [...intersection(sets)]),
  sunionstore: storeCombined(union),
  sdiffstore: storeCombined(difference),
} as const satisfies Record<string, Edit>;
