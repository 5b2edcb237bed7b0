/** Finds commands for the thread of slow reads. Loading the whole command table would take half of its start. */
import { DUMP_COMMANDS } from "./commands/dumps.ts";
import { HASH_COMMANDS } from "./commands/hashes.ts";
import { KEY_COMMANDS } from "./commands/keys.ts";
import { LIST_COMMANDS } from "./commands/lists.ts";
import { SET_COMMANDS } from "./commands/sets.ts";
import { SORTED_SET_COMMANDS } from "./commands/sorted-sets.ts";
import type { Command } from "./session/command.ts";

export type FindCommand = (name: string) => Command | undefined;

const USUAL_GROUPS = [DUMP_COMMANDS, HASH_COMMANDS, KEY_COMMANDS, LIST_COMMANDS, SET_COMMANDS, SORTED_SET_COMMANDS];
const BY_NAME = new Map(USUAL_GROUPS.flat().map((command) => [command.name, command]));

const findUsual: FindCommand = (name) => BY_NAME.get(name.toLowerCase());

/** Resolves with a lookup that knows at least these names. */
export const loadCommands = async (names: readonly string[]): Promise<FindCommand> =>
  names.every(findUsual) ? findUsual : (await import("./commands/commands.ts")).findCommand;
