/** The types of command table entries that need the client's session, such as CLIENT and EVAL. */
import type { Reply } from "../../reply.ts";
import type { MaybePromise } from "../../turns.ts";
import type {
  Args,
  CommandResult,
  ExecutionContext,
  ReadCommand,
  SessionCommandSpec,
  WriteCommand,
} from "../command.ts";
import type { Session } from "./session.ts";

/** A command about the connection or the server, not about the data. */
export interface SessionCommand extends SessionCommandSpec {
  /** Whether the command runs at once inside MULTI instead of being queued. */
  readonly insideMulti?: boolean;
  run(session: Session, args: Args): Reply | Promise<Reply>;
  /**
   * For commands that read and write at one moment, such as scripts. `run` does the same outside of transactions and
   * scripts.
   */
  readonly plan?: PlanCommand;
  /** Does the same as `plan`, for when that takes too long. Other work runs meanwhile, but no data changes. */
  readonly planLong?: LongPlanCommand;
  /** Replaces `plan` in a long transaction, and may let other clients be served before it is done. */
  readonly planInTurns?: (session: Session, args: Args, context: ExecutionContext) => MaybePromise<CommandResult>;
  /** Whether `run` may let other clients be served before it is done (turns.ts). It then needs no plan. */
  readonly takesTurns?: (session: Session, args: Args) => boolean;
  /** Whether the command certainly changes nothing, such as a script that says so. */
  readonly onlyReads?: (session: Session, args: Args) => boolean;
}

/**
 * Runs the command on the context's throwaway overlay, and returns operations that make the same changes to the real
 * data.
 */
export type PlanCommand = (session: Session, args: Args, context: ExecutionContext) => CommandResult;

export type LongPlanCommand = (session: Session, args: Args, context: ExecutionContext) => Promise<CommandResult>;

export type Command = ReadCommand | WriteCommand | SessionCommand;

export type FindCommand = (name: string) => Command | undefined;

export const sessionCommand = (row: Omit<SessionCommand, "kind">): SessionCommand => ({ ...row, kind: "session" });

export const isScript = (command: Command): boolean => command.kind === "session" && command.planLong !== undefined;
