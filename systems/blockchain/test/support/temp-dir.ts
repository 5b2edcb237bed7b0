import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { onTestFinished } from "vitest";

/** A new folder within a test. It is removed after `afterEach`, and after later callbacks of `onTestFinished`. */
export async function newTempDir(): Promise<string> {
  const dir = await mkdtemp(join(tmpdir(), "blockchain-"));
  onTestFinished(() => rm(dir, { recursive: true, force: true }));
  return dir;
}
