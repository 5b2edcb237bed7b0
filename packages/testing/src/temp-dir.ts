/** Temporary folders for tests. */
import { randomUUID } from "node:crypto";
import { existsSync, statfsSync } from "node:fs";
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

const TMPFS = "/dev/shm";
/** Containers often have only 64 MiB there. */
const MIN_FREE_BYTES = 1 << 30;

/** Like `os.tmpdir`, but in memory if this machine allows it. For tests that would mostly wait for fsync. */
export function memoryTmpdir(): string {
  if (!existsSync(TMPFS)) return tmpdir();
  const { bavail, bsize } = statfsSync(TMPFS);
  return bavail * bsize >= MIN_FREE_BYTES ? TMPFS : tmpdir();
}
