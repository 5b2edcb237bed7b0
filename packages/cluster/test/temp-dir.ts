import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { onTestFinished } from "vitest";

/** A new folder, which is removed after the current test and its `afterEach` hooks. */
export function tempDir(): string {
  const dir = mkdtempSync(join(tmpdir(), "coracle-test-"));
  onTestFinished(() => rmSync(dir, { recursive: true, force: true }));
  return dir;
}
