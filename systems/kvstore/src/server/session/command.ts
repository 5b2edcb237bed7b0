/**
 * The types of command table entries that need the client's session, such as CLIENT and EVAL. To plan a command is to
 * run it on a throwaway overlay of the data, which gives its reply and the operations to log.
 */
import type { Reply } from "../../reply.ts";
import type { LONG } from "../../store/meter.ts";
import type { MaybePromise } from "../../turns.ts";
import {
  type Args,
  type CommandResult,
  type ExecutionContext,
  hasFlag,
  type ReadCommand,
  type SessionCommandSpec,
  type WriteCommand,
} from "../command.ts";
import type { Session } from "./session.ts";

/** A command about the connection or the server, not about the data. */
export interface SessionCommand extends SessionCommandSpec {
  /** Whether the command runs at once inside MULTI instead of being queued. */
  readonly insideMulti?: boolean;
  /** Whether `run` always returns a promise. A plan can't wait for that, so it must not start the command. */
  readonly isAsync?: boolean;
  run(session: Session, args: Args): Reply | Promise<Reply>;
  /** Runs several pipelined calls of this command in one log entry. Answers the first ones, at least one. */
  readonly runPipelined?: (session: Session, calls: readonly Args[]) => Promise<readonly Reply[]>;
  /** For commands that read and write atomically, such as EVAL. Transactions and scripts call it instead of `run`. */
  readonly plan?: PlanCommand;
  /** `plan` within a time slice. A command that has it can be a step of a mixed pipeline. */
  readonly tryPlan?: FirstAttempt;
  /** An asynchronous `plan`, used if that exceeds its time slice. Meanwhile reads continue and other writes wait. */
  readonly planLong?: LongPlanCommand;
  /** Replaces `plan` in a transaction or script that exceeded its time slice. May yield to other clients. */
  readonly planYielding?: (session: Session, args: Args, context: ExecutionContext) => MaybePromise<CommandResult>;
  /** Whether `run` may yield to other clients before it is done (turns.ts). */
  readonly mayYield?: (session: Session, args: Args) => boolean;
  /** Whether the command certainly changes nothing, such as a script that says so. */
  readonly onlyReads?: (session: Session, args: Args) => boolean;
}

export type PlanCommand = (session: Session, args: Args, context: ExecutionContext) => CommandResult;

/** Like a PlanCommand, but it may return LONG to start again as a long plan. Its changes to the overlay are dropped. */
export type FirstAttempt = (...parameters: Parameters<PlanCommand>) => CommandResult | typeof LONG;

export type LongPlanCommand = (session: Session, args: Args, context: ExecutionContext) => Promise<CommandResult>;

export type Command = ReadCommand | WriteCommand | SessionCommand;

export type FindCommand = (name: string) => Command | undefined;

export const sessionCommand = (definition: Omit<SessionCommand, "kind">): SessionCommand => ({
  ...definition,
  kind: "session",
});

/** RESTORE counts too: like a script, it never blocks, and changes nothing about its connection. */
export const isScript = (command: Command): boolean => command.kind === "session" && command.tryPlan !== undefined;

export const isPublishing = ({ name }: Command): boolean => name === "publish" || name === "spublish";

export const isAllowedInScripts = (command: Command): boolean =>
  command.kind !== "session" ||
  hasFlag(command, "allow-script") ||
  (command.plan !== undefined && !hasFlag(command, "no-script"));
