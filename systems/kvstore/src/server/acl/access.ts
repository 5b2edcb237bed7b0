/** Whether a command reads or writes each of its keys, for users who may only read some keys and write others. */
import { type Args, type CommandSpec, subcommandOf } from "../command.ts";
import type { KeyAccess } from "../command-flags.ts";
import { keysOf } from "../keys-of.ts";

export const READ = 1;
export const WRITE = 2;
export const BOTH = 3;
/** Reading and writing, as bits. */
export type Access = 0 | 1 | 2 | 3;

const BITS: Readonly<Record<KeyAccess, Access>> = { none: 0, r: READ, w: WRITE, rw: BOTH };

/** The keys that a command names, each with what the command does with it. */
export function accessedKeys(command: CommandSpec, args: Args): readonly (readonly [Buffer, Access])[] {
  const access = subcommandOf(command, args)?.access ?? command.access ?? [command.kind === "read" ? "r" : "rw"];
  const byKey = typeof access === "function" ? access(args) : access;
  return keysOf(command, args).map((key, i) => [key, BITS[byKey[i] ?? byKey.at(-1) ?? "rw"]]);
}
