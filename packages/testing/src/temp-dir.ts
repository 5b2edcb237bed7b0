/** Temporary folders for tests. */
import { randomUUID } from "node:crypto";
import { mkdir, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";

type Hook = (run: () => Promise<void>) => void;

/**
 * Returns the path of a folder that is created empty by the first hook, and removed by the second:
 * `tempDir(beforeEach, afterEach)` or `tempDir(beforeAll, afterAll)`. Call it before other hooks that use the folder.
 */
export function tempDir(before: Hook, after: Hook, parent: string = tmpdir()): string {
  const dir = join(parent, `coracle-test-${randomUUID()}`);
  before(() => mkdir(dir, { mode: 0o700 }));
  after(() => rm(dir, { recursive: true, force: true }));
  return dir;
}

/** Like `os.tmpdir`, but in memory if the run has a folder there. For tests that would mostly wait for fsync. */
export const memoryTmpdir = (): string => process.env.MEMORY_TMPDIR ?? tmpdir();
