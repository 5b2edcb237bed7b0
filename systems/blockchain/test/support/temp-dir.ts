import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { onTestFinished } from "vitest";

/** A new folder. It is removed after `afterEach`, and after what the test gives to `onTestFinished` from now on. */
export async function tempDir(): Promise<string> {
  const dir = await mkdtemp(join(tmpdir(), "blockchain-"));
  onTestFinished(() => rm(dir, { recursive: true, force: true }));
  return dir;
}
