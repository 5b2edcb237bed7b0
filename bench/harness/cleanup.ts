/**
 * Ends what a benchmark has started, also when it fails or is interrupted. Scopes may be nested, but may not run side by
 * side.
 */
import { mkdtempSync, rmSync } from "node:fs";
import { constants, tmpdir } from "node:os";
import { join } from "node:path";
import { setImmediate } from "node:timers/promises";

const cleanups: (() => unknown)[] = [];
/** An interrupt waits for the cleanups under way, so that their order holds. */
let cleaning = Promise.resolve();
let isInterrupted = false;

/** Runs `cleanup` at the end of the innermost `withCleanup`, before those that were deferred earlier. */
export function defer(cleanup: () => unknown): void {
  cleanups.push(cleanup);
}

export async function withCleanup<T>(work: () => Promise<T>): Promise<T> {
  const outer = cleanups.length;
  try {
    return await work();
  } finally {
    await cleanUpTo(outer);
    // The work must not go on, nor be reported: the process ends once all scopes are cleaned up.
    if (isInterrupted) await new Promise(() => {});
  }
}

function cleanUpTo(remaining: number): Promise<void> {
  cleaning = cleaning.then(async () => {
    while (cleanups.length > remaining) await Promise.resolve().then(cleanups.pop()).catch(console.error);
  });
  return cleaning;
}

/** Work that never waits for I/O calls this now and then, or Ctrl-C would go unnoticed until it ends. */
export const handleSignals = (): Promise<void> => setImmediate();

/** Ctrl-C ends all scopes and then the process, unless the benchmark has a handler of its own. */
export function cleanUpOnInterrupt(): void {
  for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"] as const)
    process.prependListener(signal, () => {
      if (isInterrupted || process.listenerCount(signal) > 1) return;
      isInterrupted = true;
      // The work under way fails as its servers end.
      process.on("uncaughtException", () => {});
      void cleanUpTo(0).then(() => process.exit(128 + constants.signals[signal]));
    });
}

/** A new folder, which is removed at the end of the scope. */
export function tempDir(): string {
  const dir = mkdtempSync(join(tmpdir(), "coracle-bench-"));
  defer(() => rmSync(dir, { recursive: true, force: true }));
  return dir;
}
