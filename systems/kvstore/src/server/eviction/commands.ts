/** What commands mean for eviction: which need room, and which count as a use of their keys. */
import { ReplyError } from "../../reply.ts";
import { type Args, type Command, fullNameOf } from "../command.ts";

export const OUT_OF_MEMORY = new ReplyError("OOM command not allowed when used memory > 'maxmemory'.");

/** Writes that free nothing, but that Redis takes when it is full. Without some of them, no queue could be emptied. */
const NEED_NO_ROOM = new Set([
  ...["persist", "hpersist", "rename", "renamenx", "move", "swapdb", "smove"],
  ...["xreadgroup", "xack", "xclaim", "xautoclaim", "xgroup|destroy", "xgroup|delconsumer", "xgroup|setid"],
]);

const NEED_ROOM = new Set([
  // These write without being of that kind. Scripts are judged by what they call.
  ...["restore", "blmove", "brpoplpush", "function|load", "function|restore"],
  // These free room later, but the expiry of a field takes some first.
  ...["hexpire", "hpexpire", "hexpireat", "hpexpireat"],
]);

/** Whether the command is refused while the data is above its bound and nothing can be evicted. */
export function needsRoom(command: Command, args: Args): boolean {
  const name = fullNameOf(command, args);
  if (NEED_ROOM.has(name)) return true;
  if (command.kind !== "write") return false;
  return command.frees === undefined && !NEED_NO_ROOM.has(name) && !command.asRead?.(args);
}

const ONLY_LOOK = new Set(["exists", "type", "ttl", "pttl", "expiretime", "pexpiretime", "object", "memory"]);

/** Commands of other kinds that read keys which they may leave as they are. */
const ALSO_READ = new Set([
  ...["xread", "xreadgroup", "copy", "sort", "bitop", "pfmerge", "georadius", "georadiusbymember", "geosearchstore"],
  ...["sunionstore", "sinterstore", "sdiffstore", "zunionstore", "zinterstore", "zdiffstore", "zrangestore"],
]);

/** Other writes count when they change a key. */
export function usesKeys(command: Command, args: Args): boolean {
  if (command.kind === "read") return !ONLY_LOOK.has(command.name);
  return ALSO_READ.has(command.name) || command.asRead?.(args) !== undefined;
}
