/**
 * The types of the command table's entries. A command is of one of three kinds: a read, a write (which becomes an
 * operation in the replicated log), or a session command, which needs the client's connection (session/command.ts).
 */
import { type Reply, ReplyError } from "../reply.ts";
import { refusalOf } from "../store/apply/operations.ts";
import { type Args, at, keyword } from "../store/collections/arguments.ts";
import type { Operation } from "../store/encoding/entry.ts";
import type { Keyspace, ReadableKeyspace } from "../store/keyspace.ts";
import { MAX_KEY_BYTES } from "../store/keyspace.ts";
import { checkClock, isTooLarge, metered, stepsSoFar, type WorkLimits, WorkMeter } from "../store/meter.ts";
import type { CommandTraits, Flag, Group } from "./command-flags.ts";
import type { ScanCursors } from "./cursors.ts";
import type { MetadataWriter } from "./metadata.ts";
import type { Offload } from "./proposal.ts";

export { type Args, at, keyword };

export const KEY_TOO_LONG = new ReplyError(`ERR key is longer than ${MAX_KEY_BYTES} bytes`);

export interface Subcommand extends CommandTraits {
  readonly arity: number;
}

interface CommandBase extends CommandTraits {
  /** Lower case. */
  readonly name: string;
  /** The number of words including the name, as in Redis: exactly n, or at least -n when negative. */
  readonly arity: number;
  /**
   * Positions of the keys among all words: first, last (negative from the end), step. Absent: the command has no keys.
   * Zeros: an argument gives their number.
   */
  readonly keys?: readonly [first: number, last: number, step: number];
  /** Returns the keys among the arguments, for commands whose other arguments decide where they are. */
  readonly keysIn?: (args: Args) => Args;
  /** Like `keys`, for shard channels. They belong to slots as keys do. */
  readonly channels?: readonly [first: number, last: number, step: number];
  /** One sentence for COMMAND DOCS. */
  readonly summary: string;
  /** The subcommands in upper case. Absent: the command has none. */
  readonly subcommands?: Readonly<Record<string, Subcommand>>;
  /** Absent only in internal commands, which implement a part of another command. */
  readonly group?: Group;
  /** Which arguments are channels, or patterns of channels, that the user must have the right to. */
  readonly channelArgs?: "first" | "all" | "patterns";
  /** Whether these arguments make the command read keys by a pattern, which may be any keys. */
  readonly readsPatterns?: (args: Args) => boolean;
}

/** Answers from the present data, which includes every write that was acknowledged before the command arrived. */
export interface ReadCommand extends CommandBase {
  readonly kind: "read";
  run(space: ReadableKeyspace, args: Args, cursors: ScanCursors): Reply;
}

/** Becomes an operation in the log. The reply is the operation's answer, converted by `answer` if that is defined. */
export interface WriteCommand extends CommandBase {
  readonly kind: "write";
  /** Builds the operation to log, or returns an error for invalid arguments. `now` is Unix time in milliseconds. */
  plan(args: Args, now: number, metadata: MetadataWriter, database: number): Operation | ReplyError;
  answer?(reply: Reply): Reply;
  /** Returns a read command if these arguments change nothing, such as SORT without STORE. That saves a log entry. */
  asRead?(args: Args): ReadCommand | undefined;
  /** The version of store/versions.ts that all members must have. Absent: any. */
  readonly minVersion?: number | ((args: Args) => number | undefined);
  /** Whether the command frees room, so that a nearly full disk still accepts it. Absent: it does not. */
  readonly freesSpace?: FreesSpace | ((args: Args, now: number) => FreesSpace);
}

/** Defines a read command. By default, its only key is its first argument. */
export const readCommand = (definition: Omit<ReadCommand, "kind">): ReadCommand => ({
  keys: [1, 1, 1],
  ...definition,
  kind: "read",
});

/** Defines a write command, with the same default. */
export const writeCommand = (definition: Omit<WriteCommand, "kind">): WriteCommand => ({
  keys: [1, 1, 1],
  ...definition,
  kind: "write",
});

/** The reply to a write, from the answer of its operation. */
export const replyToWrite = ({ answer }: WriteCommand, reply: Reply): Reply =>
  answer && !(reply instanceof ReplyError) ? answer(reply) : reply;

/**
 * `later`: sets an expiry, which needs a little room first. `now`: removes keys. `all`: removes everything, which works
 * even on a completely full disk.
 */
export type FreesSpace = "later" | "now" | "all";

/** The data and the time that a command sees while it runs. */
export interface ExecutionContext {
  /** A throwaway overlay of the selected database. Changes to it are not kept. */
  readonly space: Keyspace;
  readonly now: number;
  /** Runs slow commands on a worker thread. Only set once a script or transaction was restarted as slow. */
  readonly offload?: Offload;
}

export interface CommandResult {
  readonly reply: Reply;
  readonly operations: readonly Operation[];
  /** Side effects, such as publishing messages. They run only once the operations are committed. */
  readonly afterCommit?: readonly (() => unknown)[];
  /** For SELECT: the database of the commands that follow in the script or transaction. */
  readonly database?: number;
}

/** The same context with another database selected. */
export const contextIn = (context: ExecutionContext, database: number | undefined): ExecutionContext =>
  database === undefined || database === context.space.index
    ? context
    : { ...context, space: context.space.database(database) };

/** The outcome of a subcommand. Those that change nothing may return only their reply. */
export const asCommandResult = (result: Reply | CommandResult): CommandResult =>
  typeof result === "object" && result !== null && "operations" in result ? result : { reply: result, operations: [] };

/** The fields of a session command that do not depend on `Session`. session/command.ts adds the rest. */
export interface SessionCommandSpec extends CommandBase {
  readonly kind: "session";
  /** The read command that the worker thread for slow reads runs under this command's name. */
  asRead?(args: Args): ReadCommand | undefined;
}

/** A command of any kind, for code that inspects commands but does not run them. */
export type CommandSpec = ReadCommand | WriteCommand | SessionCommandSpec;

/** Returns the reply to a read, or an error if it is impossible on this data. */
export function answerRead(command: ReadCommand, space: ReadableKeyspace, args: Args, cursors: ScanCursors): Reply {
  try {
    return command.run(space, args, cursors);
  } catch (error) {
    const refusal = refusalOf(error);
    if (refusal) return refusal;
    throw error;
  }
}

/** Like `answerRead`, within the work limits. The steps that its script or transaction took so far count too. */
export function runReadMetered(
  command: ReadCommand,
  space: ReadableKeyspace,
  args: Args,
  { cursors, workLimits }: { readonly cursors: ScanCursors; readonly workLimits: WorkLimits },
): Reply {
  checkClock();
  const meter = new WorkMeter(workLimits);
  meter.steps = stepsSoFar();
  try {
    return metered(meter, () => answerRead(command, space, args, cursors));
  } catch (error) {
    if (isTooLarge(error)) return new ReplyError(error.message);
    throw error;
  }
}

export const hasArity = ({ arity }: { readonly arity: number }, words: number): boolean =>
  arity < 0 ? words >= -arity : words === arity;

/** The name with the subcommand, if there is one, in Redis' notation: `config|get`. */
export function fullNameOf({ name, subcommands }: Pick<CommandSpec, "name" | "subcommands">, args: Args): string {
  const word = subcommands && keyword(args[0]);
  return word && subcommands[word] ? `${name}|${word.toLowerCase()}` : name;
}

/** The definition of the subcommand that the arguments name, if any. */
export const subcommandOf = ({ subcommands }: CommandSpec, args: Args): Subcommand | undefined =>
  subcommands?.[keyword(args[0])];

/** Whether the command has the flag, or the subcommand that `args` name. */
export const hasFlag = (command: CommandSpec, flag: Flag, args?: Args): boolean =>
  command.flags?.includes(flag) === true ||
  (args !== undefined && subcommandOf(command, args)?.flags?.includes(flag) === true);

export const hasWord = (args: Args, ...words: readonly string[]): boolean =>
  args.some((arg) => words.includes(keyword(arg)));

/**
 * Returns a `keysIn` for commands with a `numkeys` argument. The `before` keys in front of it, such as a destination,
 * come first. An invalid `numkeys` counts as 0.
 */
export const keysCounted =
  (before = 0) =>
  (args: Args): Args => {
    const count = Number(args[before]?.toString("latin1"));
    const isValid = count > 0 && before + count < args.length;
    return [...args.slice(0, before), ...(isValid ? args.slice(before + 1, before + 1 + count) : [])];
  };
