/**
 * What commands do with their keys, in the flags of Redis' key specifications. COMMAND reports them, and they decide
 * which permission a user needs for a key (acl/access.ts).
 */
import { byName } from "./by-name.ts";
import { type Args, type CommandSpec, fullNameOf, hasWord } from "./command.ts";

/** Whether the value is read, changed, overwritten or removed, and then what happens to the user's data in it. */
export type KeyFlags = readonly ["RO" | "RW" | "OW" | "RM", ...("access" | "update" | "insert" | "delete")[]];

/** For the first key, and for all others if they differ. */
type FlagsByKey = readonly [first: KeyFlags, others?: KeyFlags];

const READ: KeyFlags = ["RO", "access"];
const READ_AND_UPDATE: KeyFlags = ["RW", "access", "update"];
const OVERWRITE: KeyFlags = ["OW", "update"];
const CREATE: KeyFlags = ["OW", "insert"];
const INSERT: KeyFlags = ["RW", "insert"];
const TAKE: KeyFlags = ["RW", "access", "delete"];

/** Other reads have `READ`, and all else `READ_AND_UPDATE`, which needs every permission. */
const FLAGS = byName<FlagsByKey>([
  [[["RO"]], "exists touch type watch object memory strlen hexists hlen hstrlen llen scard sismember zcard xlen"],
  [[READ], "eval_ro evalsha_ro fcall_ro xread xreadgroup"],
  // Redis caches the count in the value.
  [[["RW", "access"]], "pfcount"],
  [[OVERWRITE], "setex psetex mset msetex restore put"],
  [[CREATE], "setnx msetnx"],
  [[INSERT], "append hsetnx linsert lpush lpushx rpush rpushx sadd pfadd xgroup|create xgroup|createconsumer"],
  [
    [["RW", "update"]],
    `expire expireat pexpire pexpireat persist setrange lset zadd geoadd hset hmset hsetex
    hexpire hexpireat hpexpire hpexpireat hpersist xadd xack xnack xclaim xsetid xgroup|setid`,
  ],
  [
    [["RW", "delete"]],
    `delex hdel lrem ltrim srem zrem zremrangebylex zremrangebyrank zremrangebyscore
    xdel xdelex xtrim xautoclaim xgroup|delconsumer xgroup|destroy`,
  ],
  [[["RW", "update", "delete"]], "xackdel"],
  [[["RM", "delete"]], "del delifeq unlink delete"],
  [[TAKE], "getdel hgetdel lpop rpop lmpop spop zpopmin zpopmax zmpop"],
  [[TAKE], "blpop brpop blmpop bzpopmin bzpopmax bzmpop"],
  [[TAKE, INSERT], "lmove rpoplpush blmove brpoplpush smove"],
  [[TAKE, OVERWRITE], "rename"],
  [[TAKE, CREATE], "renamenx"],
  [[READ, OVERWRITE], "copy sort georadius georadiusbymember"],
  [[OVERWRITE, READ], "bitop sdiffstore sinterstore sunionstore geosearchstore"],
  [[OVERWRITE, READ], "zdiffstore zinterstore zunionstore zrangestore"],
  [[["RW", "access", "insert"], READ], "pfmerge"],
]);

const VARIABLE_FLAGS = new Map<string, (args: Args) => KeyFlags>([
  ["set", (args) => (hasWord(args.slice(2), "GET") ? READ_AND_UPDATE : OVERWRITE)],
  ["delex", (args) => (args.length > 1 ? ["RW", "delete"] : ["RM", "delete"])],
  ["bitfield", (args) => (hasWord(args.slice(1), "SET", "INCRBY") ? READ_AND_UPDATE : READ)],
]);

export const hasVariableFlags = ({ name }: CommandSpec): boolean => VARIABLE_FLAGS.has(name);

/** The flags whatever the options are. `args` only name the subcommand. */
export const declaredKeyFlags = (command: CommandSpec, args: Args): FlagsByKey =>
  FLAGS.get(command.name) ?? FLAGS.get(fullNameOf(command, args)) ?? [command.kind === "read" ? READ : READ_AND_UPDATE];

/** The flags for this call. */
export function keyFlagsOf(command: CommandSpec, args: Args): FlagsByKey {
  const flags = VARIABLE_FLAGS.get(command.name)?.(args);
  return flags ? [flags] : declaredKeyFlags(command, args);
}
