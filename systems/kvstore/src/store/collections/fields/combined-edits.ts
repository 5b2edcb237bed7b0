/** HGETDEL, HGETEX and HSETEX, which read or set fields, and remove them or change their expiry in the same step. */
import { wrongArity } from "../../../reply.ts";
import { type Edit, reportAs } from "../../edit.ts";
import { withTemporaryMemory } from "../../meter.ts";
import { type Args, at, integerFrom, keyword, quoted, refusal } from "../arguments.ts";
import { collectBounded } from "../bounds.ts";
import { fieldsIn, fieldTimeIn, saveExpired } from "./edits.ts";
import { type ExpiringHash, openExpiringHash, openHash } from "./hash.ts";

const TIMES: ReadonlyMap<string, readonly [unitMs: number, isRelative: boolean]> = new Map([
  ["EX", [1000, true]],
  ["PX", [1, true]],
  ["EXAT", [1000, false]],
  ["PXAT", [1, false]],
]);

interface Syntax {
  readonly name: string;
  readonly wordsPerField: number;
  /** A call may have one option of each group. */
  readonly groups: readonly (readonly string[])[];
}

const HGETEX: Syntax = { name: "hgetex", wordsPerField: 1, groups: [[...TIMES.keys(), "PERSIST"]] };
/** NX and XX are Valkey's, and concern the key. */
const HSETEX: Syntax = {
  name: "hsetex",
  wordsPerField: 2,
  groups: [
    [...TIMES.keys(), "KEEPTTL"],
    ["FXX", "FNX"],
    ["XX", "NX"],
  ],
};

interface Request {
  readonly options: ReadonlySet<string>;
  readonly expiresAt: number | undefined;
  /** The words after FIELDS and its number. */
  readonly words: Args;
}

/** The options may be before or after the fields. */
function requestIn({ name, wordsPerField, groups }: Syntax, args: Args, now: number): Request {
  const options = new Set<string>();
  let expiresAt: number | undefined;
  let words: Args | undefined;
  for (let i = 1; i < args.length; i++) {
    const option = keyword(args[i]);
    if (option === "FIELDS") {
      if (words) throw refusal("FIELDS keyword specified multiple times");
      if (i + 1 === args.length) throw refusal(wrongArity(name));
      const length = wordsPerField * integerFrom(1, args[++i], "invalid number of fields");
      if (i + length >= args.length) throw refusal("wrong number of arguments");
      words = args.slice(i + 1, i + 1 + length);
      i += length;
      continue;
    }
    const group = groups.find((some) => some.includes(option));
    if (!group) throw refusal(`unknown argument: ${quoted(args[i])}`);
    if (group.some((other) => options.has(other)))
      throw refusal(`Only one of ${group.slice(0, -1).join(", ")} or ${group.at(-1)} arguments can be specified`);
    options.add(option);
    const [unitMs, isRelative] = TIMES.get(option) ?? [];
    if (!unitMs) continue;
    if (++i === args.length) throw refusal("missing expire time");
    expiresAt = fieldTimeIn(name, args[i], unitMs, isRelative ? now : 0);
  }
  if (!words) throw refusal("missing FIELDS argument");
  return { options, expiresAt, words };
}

/** HGETDEL key FIELDS numfields field... */
const getAndRemove: Edit = (space, args) => {
  const hash = openHash(space, at(args, 0));
  const values = collectBounded(fieldsIn(args.slice(1)), (field) => {
    const value = replyOf(hash.get(field));
    if (value) hash.delete(field);
    return value;
  });
  if (values.some((value) => value !== null)) hash.save();
  return values;
};

/** A copy, since the row may change in place before the reply is sent. */
const replyOf = (value: Buffer | undefined): Buffer | null => (value ? Buffer.from(value) : null);

/** HGETEX key [time | PERSIST] FIELDS numfields field... */
const getAndExpire: Edit = (space, args) => {
  const hash = openExpiringHash(space, at(args, 0));
  const { options, expiresAt, words } = requestIn(HGETEX, args, space.timeMs);
  let changed = 0;
  const values = collectBounded(words, (field) => {
    const value = replyOf(hash.get(field));
    if (value && (expiresAt !== undefined || (options.has("PERSIST") && hash.expiryOf(field) !== undefined))) {
      setExpiry(hash, field, expiresAt, space.now);
      changed++;
    }
    return value;
  });
  reportAs(space, expiresAt === undefined ? "hpersist" : "hexpire");
  if (isOver(expiresAt, space.now)) saveExpired(space, hash, "hdel", changed);
  else if (changed > 0) hash.save();
  return values;
};

/** HSETEX key [NX | XX] [FNX | FXX] [time | KEEPTTL] FIELDS numfields field value... Sets all fields or none. */
const setAndExpire: Edit = (space, args) => {
  const { options, expiresAt, words } = requestIn(HSETEX, args, space.timeMs);
  const hash = openExpiringHash(space, at(args, 0));
  const fields = words.filter((_, i) => i % 2 === 0);
  const exists = (field: Buffer): boolean => withTemporaryMemory(() => hash.get(field) !== undefined);
  if (options.has(space.get(at(args, 0)) ? "NX" : "XX")) return 0;
  if ((options.has("FNX") && fields.some(exists)) || (options.has("FXX") && !fields.every(exists))) return 0;
  for (const [i, field] of fields.entries()) {
    // A long value would unpack the hash, whose new rows nothing would remove if it ends up empty.
    if (!isOver(expiresAt, space.now)) hash.set(field, at(words, 2 * i + 1));
    if (!options.has("KEEPTTL")) setExpiry(hash, field, expiresAt, space.now);
  }
  reportAs(space, expiresAt === undefined ? "hset" : "hset hexpire");
  if (isOver(expiresAt, space.now)) saveExpired(space, hash, "hset hdel", fields.length);
  else hash.save();
  return 1;
};

const isOver = (expiresAt: number | undefined, now: number): boolean => expiresAt !== undefined && expiresAt <= now;

function setExpiry(hash: ExpiringHash, field: Buffer, expiresAt: number | undefined, now: number): void {
  if (expiresAt === undefined) hash.persist(field);
  else if (expiresAt <= now) hash.delete(field);
  else hash.expire(field, expiresAt);
}

export const COMBINED_FIELD_EDITS = {
  hgetdel: getAndRemove,
  hgetex: getAndExpire,
  hsetex: setAndExpire,
} as const satisfies Record<string, Edit>;
