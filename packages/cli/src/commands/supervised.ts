/** Decides which commands run under a supervisor, and turns the way they ended into a message and an exit code. */
import { constants } from "node:os";
import { writeErr } from "@coracle/base/terminal";
import { findSystem, hasDrillModule } from "../deployment/systems.ts";
import { INTERRUPTED, NO_VERDICT, usageError } from "../errors.ts";
import { catchInterrupts, INTERRUPTED_MESSAGE } from "../supervision/interrupt.ts";
import { isSupervised } from "../supervision/supervised.ts";
import { type Ending, supervise } from "../supervision/supervisor.ts";
import { undoAbandoned } from "../supervision/undo-log.ts";
import type { CommandContext } from "./types.ts";

/** Every drill has a supervisor, since every drill may be killed. */
export async function supervisedDrill(call: CommandContext, args: readonly string[]): Promise<void> {
  if (isSupervised) {
    await (await import("../standby/refuse.ts")).refuseDrill(call, args[0] ?? "");
    return (await import("./drill.ts")).drill(call, args);
  }
  using _ = catchInterrupts();
  const { exitCode = INTERRUPTED, failure } = await supervise(process.argv.slice(2));
  if (failure) writeErr(`${failure}\n`);
  await undoAbandoned(call);
  if (failure) writeErr("There is no verdict. Any fault under way was undone.\n");
  else if (exitCode === INTERRUPTED) writeErr(`${INTERRUPTED_MESSAGE}\n`);
  process.exitCode = failure ? NO_VERDICT : exitCode;
}

/** For commands that ask a user's module who leads. If there is none, `run` runs in this process. */
export async function supervisedIfNeeded(name: string | undefined, run: () => Promise<void>): Promise<void> {
  if (isSupervised || name === undefined || !hasDrillModule(await findSystem(name))) return run();
  process.exitCode = exitCodeOf(await supervise(process.argv.slice(2)));
}

function exitCodeOf({ exitCode, failure, signal = "SIGINT" }: Ending): number {
  if (failure) throw usageError(failure);
  return exitCode ?? 128 + constants.signals[signal];
}

/** What a command passes to `shareResult`. Rejects with CliError if it fails. */
export async function supervisedResult<T>(args: readonly string[]): Promise<T | undefined> {
  const ending = await supervise(args, { capturesOutput: true });
  if (ending.signal) process.exit(INTERRUPTED);
  if (exitCodeOf(ending) !== 0) throw usageError(ending.stderr.trim());
  return ending.result as T | undefined;
}
