/** Ends what a benchmark has started, also when it fails. Scopes may be nested, but may not run side by side. */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";

const cleanups: (() => unknown)[] = [];

/** Runs `cleanup` at the end of the innermost `withCleanup`, before those that were deferred earlier. */
export function defer(cleanup: () => unknown): void {
  cleanups.push(cleanup);
}

export async function withCleanup<T>(work: () => Promise<T>): Promise<T> {
  const outer = cleanups.length;
  try {
    return await work();
  } finally {
    for (const cleanup of cleanups.splice(outer).reverse()) await Promise.resolve().then(cleanup).catch(console.error);
  }
}

/** A new folder, which is removed at the end of the scope. */
export function tempDir(): string {
  const dir = mkdtempSync(join(tmpdir(), "coracle-bench-"));
  defer(() => rmSync(dir, { recursive: true, force: true }));
  return dir;
}
