/** Shows the progress of steps: as a live list on a terminal, otherwise as plain lines. */

import { escapeControls } from "@coracle/base/quote";
import { writeErr } from "@coracle/base/terminal";
import { Listr } from "listr2";
import { INTERRUPTED } from "../errors.ts";

export interface Step {
  readonly title: string;
  /** Call `report` to show what the step is currently doing. */
  readonly run: (report: (detail: string) => void) => Promise<void>;
  /** Whether the step cleans up and ends by itself on Ctrl-C. */
  readonly handlesInterrupt?: boolean;
}

/** Whether each detail replaces the last one. listr2 draws on stdout, so that must be a terminal too. */
export const isLive = (): boolean => process.stdout.isTTY && process.stderr.isTTY;

/** Without a terminal, each line of progress stays. */
const PLAIN_PROGRESS_MS = 2000;

/** Wraps a step's `report` for details that change often. */
export function throttled(report: (detail: string) => void): (detail: string) => void {
  let shown = { detail: "", at: performance.now() };
  return (detail) => {
    if (detail === shown.detail || (!isLive() && performance.now() - shown.at < PLAIN_PROGRESS_MS)) return;
    shown = { detail, at: performance.now() };
    report(detail);
  };
}

/** Runs the steps in order, and rejects with the first error. Writes nothing to a redirected stdout. */
export async function runSteps(steps: readonly Step[]): Promise<void> {
  if (isLive()) await runLive(steps);
  else await runPlain(steps);
}

/** Runs a single step, and resolves with its result. */
export async function runStep<T>(
  title: string,
  run: (report: (detail: string) => void) => Promise<T>,
  options: Pick<Step, "handlesInterrupt"> = {},
): Promise<T> {
  const results: T[] = [];
  await runSteps([{ ...options, title, run: async (report) => void results.push(await run(report)) }]);
  return results[0] as T;
}

/** If Ctrl-C ends the command during `work`, its last words are `advice`. */
export function adviseOnInterrupt<T>(advice: string, work: () => Promise<T>): Promise<T> {
  const advise = (): void => {
    process.once("exit", () => writeErr(`${advice}\n`));
    // Any other listener cleans up, and exits by itself.
    if (process.listenerCount("SIGINT") === 0) process.exit(INTERRUPTED);
  };
  process.prependOnceListener("SIGINT", advise);
  return work().finally(() => process.off("SIGINT", advise));
}

async function runLive(steps: readonly Step[]): Promise<void> {
  const tasks = steps.map(({ title, run }) => ({
    title: escapeControls(title),
    task: (_: unknown, task: { output: string }) =>
      run((detail) => {
        task.output = escapeControls(detail);
      }),
  }));
  const exitsOnInterrupt = !steps.some((step) => step.handlesInterrupt);
  if (exitsOnInterrupt) process.once("SIGINT", correctExitCode);
  // Don't show the error here, since the command itself prints it.
  const list = new Listr(tasks, {
    rendererOptions: { collapseErrors: false, showErrorMessage: false, suffixSkips: true },
    fallbackRendererCondition: () => false,
    // Its listener restores the terminal on Ctrl-C, and exits at once.
    registerSignalListeners: exitsOnInterrupt,
  });
  await list.run().finally(() => process.off("SIGINT", correctExitCode));
}

/** listr2 exits with 127, which to a shell means "command not found", and has no option for that. */
function correctExitCode(): void {
  process.once("exit", () => {
    process.exitCode = INTERRUPTED;
  });
}

async function runPlain(steps: readonly Step[]): Promise<void> {
  for (const { title, run } of steps) {
    writeErr(`${title}\n`);
    await run((detail) => writeErr(`  ${detail}\n`));
  }
}
