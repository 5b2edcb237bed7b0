/** The command table: every Redis command that kvstore implements, by name. */

import { ReplyError } from "../../reply.ts";
import type { Query } from "../../store/apply/operations.ts";
import type { WorkLimits } from "../../store/meter.ts";
import { runReadMetered } from "../command.ts";
import type { Group } from "../command-flags.ts";
import type { ScanCursors } from "../cursors.ts";
import type { Command } from "../session/command.ts";
import { ACL_COMMAND } from "./acl.ts";
import { ARCHIVE_COMMAND } from "./archive.ts";
import { BIT_COMMANDS } from "./bits.ts";
import { blockingCommands } from "./blocking.ts";
import { CLOCK_COMMAND } from "./clock.ts";
import { CLUSTER_COMMANDS } from "./cluster.ts";
import { commandCommand } from "./command.ts";
import { CONDITIONAL_STRING_COMMANDS } from "./conditional-strings.ts";
import { CONFIG_COMMAND } from "./config.ts";
import { CONNECTION_COMMANDS } from "./connection.ts";
import { DATABASE_COMMANDS } from "./databases.ts";
import { DUMP_COMMANDS } from "./dumps.ts";
import { EXPIRY_COMMANDS } from "./expiry.ts";
import { functionCommands } from "./functions.ts";
import { GEO_COMMANDS } from "./geo.ts";
import { HASH_COMMANDS } from "./hashes.ts";
import { IMPORT_COMMAND } from "./import.ts";
import { INCREX_COMMAND } from "./increx.ts";
import { KEY_COMMANDS } from "./keys.ts";
import { LCS_COMMAND } from "./lcs.ts";
import { LEGACY_COMMANDS } from "./legacy.ts";
import { LIST_COMMANDS } from "./lists.ts";
import { OBJECT_COMMANDS } from "./objects.ts";
import { PUBSUB_COMMANDS } from "./pubsub.ts";
import { scriptCommands } from "./scripts.ts";
import { MODULE_COMMAND, SERVER_COMMANDS } from "./server.ts";
import { SET_COMMANDS } from "./sets.ts";
import { LATENCY_COMMANDS } from "./slowlog.ts";
import { SORTED_SET_COMMANDS } from "./sorted-sets.ts";
import { STAGED_RESTORE_COMMAND } from "./staged-restore.ts";
import { STREAM_COMMANDS } from "./streams.ts";
import { STRING_COMMANDS } from "./strings.ts";
import { TRANSACTION_COMMANDS } from "./transactions.ts";

/** Sets the group of the commands that don't name their own. */
const inGroup = (group: Group, ...commands: readonly Command[]): Command[] =>
  commands.map((command) => ({ group, ...command }));

const find = (name: string): Command | undefined => findCommand(name);

/** Gives all commands the same fields in the same order. V8 reads a field slowly from objects of many shapes. */
function withOneShape(commands: readonly Command[]): Command[] {
  const blanks = [...new Set(commands.flatMap(Object.keys))].map((field) => [field, undefined]);
  return commands.map((command) => Object.assign(Object.fromEntries(blanks), command));
}

export const COMMANDS: readonly Command[] = withOneShape([
  ...inGroup(
    "string",
    ...STRING_COMMANDS,
    ...CONDITIONAL_STRING_COMMANDS,
    INCREX_COMMAND,
    LCS_COMMAND,
    ...LEGACY_COMMANDS,
  ),
  ...inGroup("bitmap", ...BIT_COMMANDS),
  ...inGroup("hash", ...HASH_COMMANDS),
  ...inGroup("set", ...SET_COMMANDS),
  ...inGroup("stream", ...STREAM_COMMANDS),
  ...inGroup("list", ...LIST_COMMANDS, ...blockingCommands(find)),
  ...inGroup("sorted-set", ...SORTED_SET_COMMANDS),
  ...inGroup("geo", ...GEO_COMMANDS),
  ...inGroup(
    "generic",
    ...KEY_COMMANDS,
    ...DATABASE_COMMANDS,
    ...OBJECT_COMMANDS,
    ...EXPIRY_COMMANDS,
    ...DUMP_COMMANDS,
  ),
  ...inGroup("transactions", ...TRANSACTION_COMMANDS),
  ...inGroup("pubsub", ...PUBSUB_COMMANDS),
  ...inGroup("scripting", ...scriptCommands(find), ...functionCommands(find)),
  ...inGroup(
    "connection",
    ...CONNECTION_COMMANDS,
    commandCommand(() => COMMANDS),
  ),
  ...inGroup("server", ...SERVER_COMMANDS, CONFIG_COMMAND, ...LATENCY_COMMANDS, ACL_COMMAND, MODULE_COMMAND),
  ...inGroup("server", STAGED_RESTORE_COMMAND, IMPORT_COMMAND, ARCHIVE_COMMAND, CLOCK_COMMAND),
  ...inGroup("cluster", ...CLUSTER_COMMANDS),
]);

/** Names in lower and in upper case, as clients usually write them. Any other spelling needs a slower lookup. */
const BY_NAME = new Map(
  COMMANDS.flatMap((command) => [command.name, command.name.toUpperCase()].map((name) => [name, command] as const)),
);

/** Finds a command, ignoring case. */
export const findCommand = (name: string): Command | undefined => BY_NAME.get(name) ?? BY_NAME.get(name.toLowerCase());

/** Answers the read commands inside transactions. */
export const queriesWith =
  (cursors: ScanCursors, workLimits: WorkLimits): Query =>
  (space, name, args) => {
    const command = findCommand(name);
    return command?.kind === "read"
      ? runReadMetered(command, space, args, { cursors, workLimits })
      : new ReplyError(`ERR '${name}' can't be part of a transaction here`);
  };
