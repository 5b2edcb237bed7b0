import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { onTestFinished } from "vitest";
import { openStateStore } from "../../src/index.ts";

/** A folder that is removed when the test ends. */
export async function folder() {
  const dir = await mkdtemp(join(tmpdir(), "coracle-state-"));
  onTestFinished(() => rm(dir, { recursive: true, force: true }));
  return dir;
}

/** A store that is closed when the test ends. */
export function opened(options) {
  const store = openStateStore(options);
  onTestFinished(() => store.close());
  return store;
}
