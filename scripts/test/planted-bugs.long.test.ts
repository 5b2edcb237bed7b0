/** One seed of a few planted bugs. `npm run bench -- planted-bugs` runs them all. */
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { beforeAll, expect, it } from "vitest";
import { RESULTS_PAGE, readTrials } from "../../bench/harness/trials.ts";
import { compileService } from "../../bench/planted-bugs/folder.ts";
import { RECORD, tableOf } from "../../bench/planted-bugs/table.ts";
import { runTrial } from "../../bench/planted-bugs/trial.ts";

let compiled: string;
beforeAll(() => {
  compiled = mkdtempSync(join(tmpdir(), "coracle-bugs-"));
  compileService(compiled);
  return () => rmSync(compiled, { recursive: true });
}, 60_000);

it.runIf(process.platform === "linux").for([
  ["stale-read", "stale-read"],
  ["no-fsync", "lost-write"],
  ["no-replication", "lost-write"],
  ["correct", "pass"],
] as const)("the default drill of the service %s ends with %s", { timeout: 400_000 }, async ([name, verdict]) => {
  expect(await runTrial(compiled, name, 1)).toMatchObject({ verdict });
});

it("the results' table shows the recorded trials", () => {
  expect(readFileSync(RESULTS_PAGE, "utf8")).toContain(`${tableOf(readTrials(RECORD))}\n`);
});
