/** Whether a command reads or writes each of its keys, for users who may only read some keys and write others. */
import { type Args, type Command, keyword } from "../command.ts";
import { keysOf } from "../keys-of.ts";
import { isIn } from "./categories.ts";

export const READ = 1;
export const WRITE = 2;
export const BOTH = 3;
/**
 * Reading, writing, both or neither. With neither, the command only tells whether a key exists or what it is like, and
 * any right to the key is enough.
 */
export type Access = 0 | 1 | 2 | 3;

const LETTERS: Readonly<Record<string, Access>> = { "-": 0, r: READ, w: WRITE, b: BOTH };

/**
 * What commands do with their keys: the first letter is for the first key and so on; the last letter is for all further
 * keys. Commands that are not listed only read, or they read and write.
 */
const COMMANDS_BY_ACCESS: Readonly<Record<string, string>> = {
  w: `
    append del delete expire expireat geoadd hdel hmset hset hsetnx linsert lpush lpushx lrem lset ltrim mset msetnx
    persist pexpire pexpireat pfadd psetex put restore rpush rpushx sadd setex setnx setrange srem unlink xack xadd
    xautoclaim xclaim xdel xgroup|create xgroup|createconsumer xgroup|delconsumer xgroup|destroy xgroup|setid xsetid
    xtrim zadd zrem zremrangebylex zremrangebyrank zremrangebyscore hexpire hexpireat hpersist hpexpire hpexpireat`,
  "-": `
    exists hexists hlen hstrlen llen memory|usage object|encoding object|freq object|idletime object|refcount scard
    sismember strlen touch type watch xlen zcard`,
  wr: "bitop geosearchstore sdiffstore sinterstore sunionstore zdiffstore zinterstore zrangestore zunionstore",
  bw: "blmove brpoplpush lmove rename renamenx rpoplpush smove",
  rw: "copy",
  br: "pfmerge",
  r: "eval_ro evalsha_ro fcall_ro sort_ro xreadgroup",
};

const ACCESSES: ReadonlyMap<string, readonly Access[]> = new Map(
  Object.entries(COMMANDS_BY_ACCESS).flatMap(([letters, names]) => {
    const accesses = [...letters].map((letter) => LETTERS[letter] as Access);
    return names
      .trim()
      .split(/\s+/)
      .map((name) => [name, accesses] as const);
  }),
);

const hasWord = (args: Args, pattern: RegExp): boolean => args.some((word) => pattern.test(word.toString("latin1")));

function accessesOf(name: string, { kind }: Command, args: Args): readonly Access[] {
  // SET reads only with GET, and BITFIELD writes only with SET or INCRBY.
  if (name === "set") return [hasWord(args.slice(2), /^get$/i) ? BOTH : WRITE];
  if (name === "bitfield") return [hasWord(args.slice(1), /^(set|incrby)$/i) ? BOTH : READ];
  return ACCESSES.get(name) ?? [kind === "read" || isIn("read", name) || STORING.has(name) ? READ : BOTH];
}

/** These only write to the key after STORE. */
const STORING = new Set(["sort", "georadius", "georadiusbymember"]);

/** The keys that a command names, each with what the command does with it. */
export function accessedKeys(name: string, command: Command, args: Args): readonly (readonly [Buffer, Access])[] {
  const accesses = accessesOf(name, command, args);
  const last = accesses.length - 1;
  const keys = keysOf(command, args).map((key, i) => [key, accesses[Math.min(i, last)] as Access] as const);
  if (!STORING.has(name)) return keys;
  const targets = args.filter((_, i) => i > 1 && ["STORE", "STOREDIST"].includes(keyword(args[i - 1])));
  return [...keys, ...targets.map((key) => [key, WRITE] as const)];
}

/** Commands that use keys which are not recognisable among their arguments. */
const UNNAMED = new Set(["batchput", "readrange", "snapshot"]);

/** Whether the command may reach any key. SORT does when it has patterns. */
export const needsAllKeys = (name: string, args: Args): boolean =>
  UNNAMED.has(name) ||
  name.startsWith("replacement") ||
  (/^sort(_ro)?$/.test(name) && hasWord(args.slice(1), /^(by|get)$/i));
