/** Commands that change when the fields of a hash expire. Times to live count from the time of the log's entry. */

import type { Edit } from "../../edit.ts";
import { parseShort } from "../../encoding/numbers.ts";
import type { CurrentOperation, Keyspace } from "../../keyspace.ts";
import { type Args, at, integer, integerFrom, keyword, refusal } from "../arguments.ts";
import { type ExpiringHash, openExpiringHash } from "./hash.ts";

/** Redis' limit, which is in the year 4199. */
export const MAX_FIELD_TIME_MS = 2 ** 46 - 1;

/** Redis' reply codes for one field. */
export const NO_FIELD = -2;
export const NO_EXPIRY = -1;
const UNCHANGED = 0;
const CHANGED = 1;
const DELETED = 2;

type Condition = (current: number | undefined, requested: number) => boolean;

/** A field without an expiry counts as expiring last. */
const CONDITIONS: ReadonlyMap<string, Condition> = new Map<string, Condition>([
  ["NX", (current) => current === undefined],
  ["XX", (current) => current !== undefined],
  ["GT", (current, requested) => current !== undefined && requested > current],
  ["LT", (current, requested) => current === undefined || requested < current],
]);

/** Reads FIELDS numfields field... */
export function fieldsIn(
  [word, number, ...fields]: Args,
  ifNone = "Number of fields must be a positive integer",
): Args {
  if (keyword(word) !== "FIELDS") throw refusal("Mandatory argument FIELDS is missing or not at the right position");
  if (integerFrom(1, number, ifNone) !== fields.length)
    throw refusal("The `numfields` parameter must match the number of arguments");
  return fields;
}

/** Returns milliseconds since 1970. The word counts from `startMs`. */
export function fieldTimeIn(command: string, word: Buffer | undefined, unitMs: number, startMs: number): number {
  const time = integer(word);
  if (time < 0) throw refusal("invalid expire time, must be >= 0");
  const expiresAt = time * unitMs + startMs;
  if (expiresAt > MAX_FIELD_TIME_MS) throw refusal(`invalid expire time in '${command}' command`);
  return expiresAt;
}

interface Selection {
  readonly condition: Condition | undefined;
  readonly fields: Args;
}

function selectionIn(args: Args): Selection {
  const condition = CONDITIONS.get(keyword(args[2]));
  const fields = fieldsIn(args.slice(condition ? 3 : 2), "Parameter `numFields` should be greater than 0");
  return { condition, fields };
}

/** Redis 8 also takes the condition after the fields, and Valkey takes XX with GT or LT. Undefined for other calls. */
export function v2SelectionIn(args: Args): Selection | undefined {
  const start = 2 + args.findIndex((word, i) => i >= 2 && !CONDITIONS.has(keyword(word)));
  const end = start + (parseShort(at(args, start - 1)) ?? 0);
  const isPlain = start <= 5 && end === args.length;
  if (isPlain || keyword(args[start - 2]) !== "FIELDS" || end <= start || end > args.length) return undefined;
  const names = [...new Set([...args.slice(2, start - 2), ...args.slice(end)].map(keyword))].sort();
  if (![...CONDITIONS.keys(), "GT,XX", "LT,XX"].includes(names.join()) || !names.every((name) => CONDITIONS.has(name)))
    return undefined;
  const condition: Condition = (current, requested) =>
    names.every((name) => CONDITIONS.get(name)?.(current, requested));
  return { condition, fields: args.slice(start, end) };
}

/** Arguments: key time [NX|XX|GT|LT] FIELDS numfields field... They are checked in the same order as in Redis. */
const expire =
  (name: string, unitMs: number, isRelative: boolean): Edit =>
  (space, args, isV2) => {
    const hash = openExpiringHash(space, at(args, 0));
    const expiresAt = fieldTimeIn(name, args[1], unitMs, isRelative ? space.timeMs : 0);
    const { condition, fields } = (isV2 && v2SelectionIn(args)) || selectionIn(args);
    const answers = fields.map((field) => {
      if (!hash.get(field)) return NO_FIELD;
      if (condition && !condition(hash.expiryOf(field), expiresAt)) return UNCHANGED;
      if (expiresAt <= space.now) return hash.delete(field) ? DELETED : NO_FIELD;
      hash.expire(field, expiresAt);
      return CHANGED;
    });
    if (answers.includes(CHANGED)) hash.save();
    else saveExpired(space, hash, "hdel", answers.filter((answer) => answer === DELETED).length);
    return answers;
  };

/** Arguments: key FIELDS numfields field... */
const persist: Edit = (space, args) => {
  const hash = openExpiringHash(space, at(args, 0));
  const answers = fieldsIn(args.slice(1)).map((field) => {
    if (!hash.get(field)) return NO_FIELD;
    if (hash.expiryOf(field) === undefined) return NO_EXPIRY;
    hash.persist(field);
    return CHANGED;
  });
  if (answers.includes(CHANGED)) hash.save();
  return answers;
};

/** Removes up to `limit` expired fields of a hash that has others left. Returns how many. */
export function reapFields(space: Keyspace, key: Buffer, limit: number): number {
  const hash = openExpiringHash(space, key);
  const count = hash.reap(limit);
  saveExpired(space, hash, "hexpired", count);
  return count;
}

export function saveExpired(space: Keyspace, hash: ExpiringHash, event: string, expiredFields: number): void {
  if (expiredFields === 0) return;
  const { operation } = space;
  space.operation = { ...(operation as CurrentOperation), event, expiredFields };
  hash.save();
  space.operation = operation;
}

export const FIELD_EXPIRY_EDITS = {
  hexpire: expire("hexpire", 1000, true),
  hpexpire: expire("hpexpire", 1, true),
  hexpireat: expire("hexpireat", 1000, false),
  hpexpireat: expire("hpexpireat", 1, false),
  hpersist: persist,
} as const satisfies Record<string, Edit>;
