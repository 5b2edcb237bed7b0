import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { onTestFinished } from "vitest";

/** A new folder, which is removed when the running test has finished. */
export function tempDir(): string {
  const dir = mkdtempSync(join(tmpdir(), "coracle-cli-"));
  onTestFinished(() => rmSync(dir, { recursive: true }));
  return dir;
}
