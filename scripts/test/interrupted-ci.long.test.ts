import { spawn } from "node:child_process";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { root, tempDir } from "@coracle/testing";
import { afterAll, beforeAll, expect, it } from "vitest";

/** Two of these run at once. The last would take minutes, so the signal can't come too late. */
const FILES = [
  "packages/bft/test/hang.simulation.test.ts",
  "packages/raft/test/catch-up.simulation.test.ts",
  "packages/raft/test/stall.simulation.test.ts",
  "systems/kvstore/test/shared-settings.simulation.test.ts",
  "systems/kvstore/test/slot-sources.simulation.test.ts",
  "systems/kvstore/test/standby-settle.simulation.test.ts",
  "systems/mojave/test/exit/claims.simulation.test.ts",
  "systems/mojave/test/exit/simulation.test.ts",
  "scripts/test/whole-store.long.test.ts",
];

const cache = tempDir(beforeAll, afterAll);

it("Ctrl-C does not count the files that had not started as failed", { timeout: 600_000 }, async () => {
  const env = { ...process.env, XDG_CACHE_HOME: cache, TMPDIR: cache, NO_COLOR: "1" };
  const ci = spawn(process.execPath, ["scripts/ci.mjs", ...FILES], { cwd: root, env, detached: true });
  const closed = once(ci, "close");
  let printed = "";
  ci.stdout.on("data", (text) => {
    if (!printed.includes("✓") && `${text}`.includes("✓")) process.kill(-ci.pid, "SIGINT");
    printed += text;
  });
  expect(await closed, printed).toEqual([130, null]);

  const { files } = JSON.parse(readFileSync(join(cache, "coracle-ci/history/history.json"), "utf8"));
  const verdicts = Object.values(files).map(({ hasPassed }) => hasPassed);
  expect(verdicts).toContain(true);
  expect(verdicts.filter((hasPassed) => !hasPassed).length).toBeLessThanOrEqual(2);
  expect(verdicts.length).toBeLessThan(FILES.length);
});
