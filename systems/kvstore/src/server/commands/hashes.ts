/** Redis' hash commands, such as HSET and HGETALL. */
import { ReplyMap, wrongArity } from "../../reply.ts";
import { collectBounded } from "../../store/collections/bounds.ts";
import { fieldsIn, NO_EXPIRY, NO_FIELD, v2SelectionIn } from "../../store/collections/fields/edits.ts";
import { readHash } from "../../store/collections/hash-reader.ts";
import { withTemporaryMemory } from "../../store/meter.ts";
import { REDIS_8_VERSION, SHARDS_VERSION } from "../../store/versions.ts";
import { at, type ReadCommand, readCommand } from "../command.ts";
import type { Command } from "../session/command.ts";
import { edit } from "./edits.ts";
import { randomMemberCommand, readCommandFor, scanCommand } from "./members.ts";

const read = readCommandFor("hash");

const hsetCommand = (name: string): Command =>
  edit({
    name,
    arity: -4,
    flags: ["fast"],
    summary: "Sets fields of a hash.",
    prepare: (args) => (args.length % 2 === 1 ? args : wrongArity(name)),
  });

/** These commands free space later, but storing a field's expiry takes some first. */
const expireCommand = (name: string, summary: string): Command =>
  edit({
    name,
    arity: -6,
    flags: ["fast", "deny-oom"],
    minVersion: SHARDS_VERSION,
    needsV2: (args) => v2SelectionIn(args) !== undefined,
    freesSpace: "later",
    summary,
  });

/** key FIELDS numfields field... Unlike TTL, these commands round seconds up. */
const timeCommand = (name: string, unitMs: number, isRelative: boolean, summary: string): ReadCommand => ({
  kind: "read",
  name,
  arity: -5,
  flags: ["fast"],
  keys: [1, 1, 1],
  summary,
  run: (space, args) => {
    const hash = readHash(space, at(args, 0));
    return fieldsIn(args.slice(1)).map((field) => {
      if (!withTemporaryMemory(() => hash.get(field))) return NO_FIELD;
      const expiresAt = hash.expiryOf(field);
      return expiresAt === undefined
        ? NO_EXPIRY
        : Math.ceil((expiresAt - (isRelative ? Math.min(expiresAt, space.timeMs) : 0)) / unitMs);
    });
  },
});

export const HASH_COMMANDS: readonly Command[] = [
  hsetCommand("hset"),
  hsetCommand("hmset"),
  edit({ name: "hsetnx", arity: 4, flags: ["fast"], summary: "Sets a field that does not exist." }),
  edit({
    name: "hdel",
    arity: -3,
    flags: ["fast"],
    freesSpace: "now",
    summary: "Removes fields of a hash.",
  }),
  edit({ name: "hincrby", arity: 4, flags: ["fast"], summary: "Adds to a number in a hash." }),
  edit({ name: "hincrbyfloat", arity: 4, flags: ["fast"], summary: "Adds to a decimal number in a hash." }),
  expireCommand("hexpire", "Sets the time to live of fields in seconds."),
  expireCommand("hpexpire", "Sets the time to live of fields in milliseconds."),
  expireCommand("hexpireat", "Sets the second since 1970 at which fields expire."),
  expireCommand("hpexpireat", "Sets the millisecond since 1970 at which fields expire."),
  edit({
    name: "hpersist",
    arity: -5,
    flags: ["fast", "allow-oom"],
    minVersion: SHARDS_VERSION,
    summary: "Removes the expiry of fields.",
  }),
  edit({
    name: "hsetex",
    arity: -6,
    flags: ["fast"],
    minVersion: REDIS_8_VERSION,
    summary: "Sets fields of a hash, with conditions and an expiry if wanted.",
  }),
  edit({
    name: "hgetex",
    arity: -5,
    flags: ["fast", "touch"],
    minVersion: REDIS_8_VERSION,
    freesSpace: "later",
    summary: "Returns the values of fields and changes their expiry.",
  }),
  edit({
    name: "hgetdel",
    arity: -5,
    flags: ["fast"],
    minVersion: REDIS_8_VERSION,
    freesSpace: "now",
    summary: "Removes fields and returns their values.",
  }),
  timeCommand("httl", 1000, true, "Tells the time to live of fields in seconds."),
  timeCommand("hpttl", 1, true, "Tells the time to live of fields in milliseconds."),
  timeCommand("hexpiretime", 1000, false, "Tells the second since 1970 at which fields expire."),
  timeCommand("hpexpiretime", 1, false, "Tells the millisecond since 1970 at which fields expire."),
  read({
    name: "hget",
    arity: 3,
    flags: ["fast"],
    summary: "Returns the value of a field.",
    run: (hash, args) => hash.get(at(args, 0)) ?? null,
  }),
  read({
    name: "hmget",
    arity: -3,
    flags: ["fast"],
    summary: "Returns the values of several fields.",
    run: (hash, args) => collectBounded(args, (field) => hash.get(field) ?? null),
  }),
  read({
    name: "hgetall",
    arity: 2,
    summary: "Returns all fields and their values.",
    run: (hash) => new ReplyMap(collectBounded(hash.all())),
  }),
  read({
    name: "hkeys",
    arity: 2,
    summary: "Returns all fields.",
    run: (hash) => collectBounded(hash.all(), ([field]) => field),
  }),
  read({
    name: "hvals",
    arity: 2,
    summary: "Returns the values of all fields.",
    run: (hash) => collectBounded(hash.all(), ([, value]) => value),
  }),
  read({
    name: "hexists",
    arity: 3,
    flags: ["fast"],
    summary: "Tells whether a field exists.",
    run: (hash, args) => (hash.get(at(args, 0)) ? 1 : 0),
  }),
  read({
    name: "hstrlen",
    arity: 3,
    flags: ["fast"],
    summary: "Returns the length of a field's value.",
    run: (hash, args) => hash.get(at(args, 0))?.length ?? 0,
  }),
  readCommand({
    name: "hlen",
    arity: 2,
    flags: ["fast"],
    summary: "Counts the fields of a hash.",
    run: (space, args) => readHash(space, at(args, 0)).length,
  }),
  scanCommand("hash", "hscan", (member) => member),
  randomMemberCommand("hash", "hrandfield", "WITHVALUES"),
];
