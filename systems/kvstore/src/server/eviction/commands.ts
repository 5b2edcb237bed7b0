/** Classifies commands for eviction: which get OOM when memory is full, and which count as an access to their keys. */
import { ReplyError } from "../../reply.ts";
import { type Args, type CommandSpec, hasFlag } from "../command.ts";

export const OUT_OF_MEMORY = new ReplyError("OOM command not allowed when used memory > 'maxmemory'.");

/** Whether the command is refused while the data is above its bound and nothing can be evicted. */
export const isDeniedOnOom = (command: CommandSpec, args: Args): boolean =>
  needsRoom(command, args) && !(command.kind === "write" && command.asRead?.(args));

/** The same whatever the options are. `args` only name the subcommand. */
export function needsRoom(command: CommandSpec, args: Args): boolean {
  if (hasFlag(command, "deny-oom", args)) return true;
  if (command.kind !== "write") return false;
  return command.freesSpace === undefined && !hasFlag(command, "allow-oom", args);
}

/** Whether the command counts as an access to all its keys. Other writes only count for the keys that they change. */
export function usesKeys(command: CommandSpec, args: Args): boolean {
  if (command.kind === "read") return !hasFlag(command, "no-touch");
  return hasFlag(command, "touch") || command.asRead?.(args) !== undefined;
}
