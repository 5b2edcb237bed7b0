/** Every command, by name. */
import { ReplyError } from "../../reply.ts";
import type { WorkLimits } from "../../store/meter.ts";
import type { Query } from "../../store/operations.ts";
import { isIn } from "../acl/categories.ts";
import { answerInPlace, type Command } from "../command.ts";
import type { ScanCursors } from "../cursors.ts";
import { ABSENT_COMMANDS } from "./absent.ts";
import { ACL_COMMAND } from "./acl.ts";
import { BIT_COMMANDS } from "./bits.ts";
import { blockingCommands } from "./blocking.ts";
import { CLUSTER_COMMANDS } from "./cluster.ts";
import { commandCommand } from "./command.ts";
import { CONFIG_COMMAND } from "./config.ts";
import { CONNECTION_COMMANDS } from "./connection.ts";
import { DATABASE_COMMANDS } from "./databases.ts";
import { DUMP_COMMANDS } from "./dumps.ts";
import { EXPIRY_COMMANDS } from "./expiry.ts";
import { functionCommands } from "./functions.ts";
import { GEO_COMMANDS } from "./geo.ts";
import { HASH_COMMANDS } from "./hashes.ts";
import { KEY_COMMANDS } from "./keys.ts";
import { LCS_COMMAND } from "./lcs.ts";
import { LIST_COMMANDS } from "./lists.ts";
import { OBJECT_COMMANDS } from "./objects.ts";
import { ORIGINAL_COMMANDS } from "./original.ts";
import { PUBSUB_COMMANDS } from "./pubsub.ts";
import { REPLACEMENT_COMMAND } from "./replacement.ts";
import { scriptCommands } from "./scripts.ts";
import { SERVER_COMMANDS } from "./server.ts";
import { SET_COMMANDS } from "./sets.ts";
import { SLOWNESS_COMMANDS } from "./slowlog.ts";
import { SORTED_SET_COMMANDS } from "./sorted-sets.ts";
import { STREAM_COMMANDS } from "./streams.ts";
import { STRING_COMMANDS } from "./strings.ts";
import { TRANSACTION_COMMANDS } from "./transactions.ts";

const ROWS: readonly Command[] = [
  ...STRING_COMMANDS,
  ...BIT_COMMANDS,
  LCS_COMMAND,
  ...HASH_COMMANDS,
  ...SET_COMMANDS,
  ...STREAM_COMMANDS,
  ...LIST_COMMANDS,
  ...SORTED_SET_COMMANDS,
  ...GEO_COMMANDS,
  ...KEY_COMMANDS,
  ...DATABASE_COMMANDS,
  ...OBJECT_COMMANDS,
  ...EXPIRY_COMMANDS,
  ...ORIGINAL_COMMANDS,
  ...TRANSACTION_COMMANDS,
  ...PUBSUB_COMMANDS,
  ...blockingCommands((name) => findCommand(name)),
  ...scriptCommands((name) => findCommand(name)),
  ...functionCommands((name) => findCommand(name)),
  ...DUMP_COMMANDS,
  ...CONNECTION_COMMANDS,
  ...SERVER_COMMANDS,
  CONFIG_COMMAND,
  ...SLOWNESS_COMMANDS,
  ACL_COMMAND,
  ...CLUSTER_COMMANDS,
  ...ABSENT_COMMANDS,
  REPLACEMENT_COMMAND,
  commandCommand(() => COMMANDS),
];

export const COMMANDS: readonly Command[] = ROWS.map((row) => ({ ...row, isSlow: !isIn("fast", row.name) }));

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
      ? answerInPlace(command, space, args, { cursors, workLimits })
      : new ReplyError(`ERR '${name}' can't be part of a transaction here`);
  };
