/**
 * Builds the commands that run Lua (EVAL, FCALL and their variants). A script runs on a throwaway overlay of the data
 * and returns a reply and the operations to replicate. `plan` tries this on the serving thread. If the script exceeds
 * its time slice, `planLong` runs it again in a worker thread.
 */

import { latin1 } from "../../buffers.ts";
import { ScriptLimitError } from "../../lua/machine.ts";
import { ReplyError } from "../../reply.ts";
import type { Args, CommandResult, ExecutionContext } from "../command.ts";
import { asCommandResult } from "../command.ts";
import type { CommandTraits } from "../command-flags.ts";
import { toReply } from "../scripts/convert.ts";
import type { Result } from "../scripts/program.ts";
import type { Job } from "../scripts/thread.ts";
import type { LongPlanCommand, PlanCommand, SessionCommand } from "../session/command.ts";
import { runPlanned } from "../session/planned.ts";
import type { Session } from "../session/session.ts";
import type { ScriptCalls } from "./script-calls.ts";

/** A script or function with its arguments checked, ready to run. */
export interface PreparedScript {
  /** The function, or the checksum of the script. */
  readonly name: string;
  readonly calls: ScriptCalls;
  readonly keys: Args;
  readonly args: Args;
  readonly source: Buffer;
  /** Whether `name` is a function of the library `source`. */
  readonly isFunction: boolean;
  /** Runs the program on this thread. Throws ScriptLimitError after `timeMs`. */
  run(timeMs: number): Result;
}

/** Returns an error if the arguments are invalid. */
export type Prepare = (session: Session, args: Args, context: ExecutionContext) => PreparedScript | ReplyError;

export function luaCommand(
  {
    isReadonly,
    ...definition
  }: Omit<SessionCommand, "kind" | "run" | "plan" | "planLong"> & { readonly isReadonly: boolean },
  prepare: Prepare,
): SessionCommand {
  const plan: PlanCommand = (session, args, context) => {
    const prepared = prepare(session, args, context);
    if (prepared instanceof ReplyError) return asCommandResult(prepared);
    const { longScript } = session.server;
    try {
      // Compiling does not count. Otherwise a large script's first call would stop all writes until a thread has started.
      return outcomeOf(prepared, prepared.run(longScript.timeSliceMs));
    } catch (error) {
      const { name, isFunction } = prepared;
      const words = [Buffer.from(definition.name), ...args];
      if (error instanceof ScriptLimitError) longScript.announce({ name, isFunction, words });
      throw error;
    }
  };
  const planLong: LongPlanCommand = async (session, args, context) => {
    const prepared = prepare(session, args, context);
    if (prepared instanceof ReplyError) return asCommandResult(prepared);
    const { longScript, workLimits } = session.server;
    return outcomeOf(prepared, await longScript.run(jobOf(prepared), prepared.calls, workLimits.maxBytes));
  };
  const traits: CommandTraits = isReadonly ? { flags: ["no-script"] } : { flags: ["no-script", "may-replicate"] };
  return {
    ...definition,
    ...traits,
    kind: "session",
    plan,
    tryPlan: plan,
    planLong,
    run: (session, args) => runPlanned(plan, session, args, planLong),
  };
}

function outcomeOf({ calls }: PreparedScript, result: Result): CommandResult {
  calls.throwIfFailed();
  const reply = result instanceof ReplyError ? result : toReply(result, calls.respVersion);
  return { reply, operations: calls.operations, afterCommit: calls.afterCommit };
}

const jobOf = ({ name, isFunction, source, keys, args }: PreparedScript): Job => ({
  source: latin1(source),
  callee: isFunction ? name : undefined,
  keys: keys.map(latin1),
  args: args.map(latin1),
});
