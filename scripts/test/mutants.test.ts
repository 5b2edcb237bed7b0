/** Keeps the table of mutants usable. `npm run bench -- mutants` runs them. */
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { root } from "@coracle/testing";
import { transformSync } from "rolldown/utils";
import { expect, it } from "vitest";
import { RESULTS_PAGE, readTrials } from "../../bench/harness/trials.ts";
import { mutatedSources } from "../../bench/mutants/copy.ts";
import { MUTANTS } from "../../bench/mutants/mutants.ts";
import { outcomeText, RECORD, tablesOf } from "../../bench/mutants/tables.ts";
import { hasFound, type Trial } from "../../bench/mutants/trials.ts";

it.each(MUTANTS)("the mutant $name replaces texts that occur exactly once, compiles, and leaves a mark", (mutant) => {
  const { home, changes, likelyTests = [] } = mutant;
  for (const [path, text] of mutatedSources(mutant, root)) expect(transformSync(path, text).errors).toEqual([]);
  expect(changes.some(({ to }) => to.includes("mutated("))).toBe(true);
  expect(likelyTests.filter((file) => !existsSync(join(root, home, "test", file)))).toEqual([]);
});

it.each([
  ["stale-read", true, true, "stale-read, 40 s"],
  ["stale-read", false, false, "stale-read, but not reached"],
  ["did-not-recover", true, false, "did-not-recover, 40 s (not counted)"],
  ["No failover took place.", true, false, "no verdict"],
  ["pass", true, false, "missed"],
  ["pass", false, false, "not reached"],
])("a drill that ends with %j, mutant reached: %s, has found it: %s", (verdict, isReached, isFound, text) => {
  const trial: Trial = { part: "drill", name: "any", round: 1, commit: "", seconds: 40, verdict, isReached };
  expect([hasFound(trial), outcomeText(trial)]).toEqual([isFound, text]);
});

it("the results' tables show the recorded trials", () => {
  const page = readFileSync(RESULTS_PAGE, "utf8");
  for (const table of tablesOf(readTrials(RECORD))) expect(page).toContain(`${table}\n`);
});
