import { existsSync } from "node:fs";
import { join } from "node:path";
import { root } from "@coracle/testing";
import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { BUDGET_SECONDS, CORE, inTurn, isNightly, nextRound, partsOf, secondsFor } from "../ci/plan.mjs";
import { readDurations } from "../ci/records.mjs";

const fileOf = (path, seconds, rest = {}) => ({
  ...{ path, seconds, workers: 3, isChanged: false, lastRun: 0, isUrgent: false },
  ...rest,
});
const pathsOf = (files) => files.map(({ path }) => path);
const anyFiles = fc
  .array(
    fc.record({ seconds: fc.integer({ min: 1, max: 300 }), workers: fc.constantFrom(2, 3), isUrgent: fc.boolean() }),
    {
      maxLength: 200,
      size: "max",
    },
  )
  .map((rows) => rows.map((row, index) => fileOf(`${index}.test.ts`, 0, row)));

/** The rounds of one run, on a machine that takes `slowness` times as long as expected. */
function runOf(files, seconds, { seed = "", slowness = 1 } = {}) {
  const ran = [];
  let [queue, left] = [inTurn(files, seed), seconds];
  for (let round = nextRound(queue, left); round.length > 0; round = nextRound(queue, left)) {
    ran.push(...round);
    left -= slowness * secondsFor(round);
    queue = queue.filter((file) => !round.includes(file));
  }
  return { ran, left };
}

describe("a run", () => {
  it("keeps its budget however many tests there are, also if they take a quarter longer than recorded", async () => {
    const keepsBudget = (files, seconds) => runOf(files, seconds, { slowness: 1.25 }).left >= -1e-9;
    await fc.assert(fc.property(anyFiles, fc.integer({ min: 0, max: 2000 }), keepsBudget), { numRuns: 20 });
  });

  it("includes the core and the changed tests, even without time for them", () => {
    const files = [fileOf("other", 101), fileOf(CORE[0], 100), fileOf("changed", 100, { isChanged: true })];
    expect(pathsOf(runOf(files, 0).ran).sort()).toEqual(["changed", CORE[0]]);
  });

  it("leaves a table of disasters to the nightly run, unless it has changed", () => {
    const path = "packages/cli/test/e2e/disasters/kvstore.test.ts";
    expect(runOf([fileOf(path, 1)], 1000).ran).toEqual([]);
    expect(pathsOf(runOf([fileOf(path, 1, { isChanged: true })], 1000).ran)).toEqual([path]);
  });

  it("takes the file that has waited longest, and a simulation of a changed package sooner", () => {
    const files = [
      fileOf("recent", 1, { lastRun: 9 }),
      fileOf("simulation", 1, { lastRun: 9, isUrgent: true }),
      fileOf("old", 1, { lastRun: 3 }),
      fileOf("never", 1),
    ];
    expect(pathsOf(inTurn(files, ""))).toEqual(["never", "old", "simulation", "recent"]);
  });

  it("chooses other files for another commit if the machine has no history", () => {
    const files = Array.from({ length: 100 }, (_, index) => fileOf(`${index}`, 30));
    const chosenFor = (seed) => pathsOf(runOf(files, 200, { seed }).ran);
    expect(chosenFor("a")).toEqual(chosenFor("a"));
    expect(new Set([...chosenFor("a"), ...chosenFor("b")]).size).toBeGreaterThan(1.5 * chosenFor("a").length);
  });
});

it("the parts of --all hold each file once, whatever order a machine lists them in", async () => {
  const property = fc.property(anyFiles, fc.integer({ min: 1, max: 8 }), (files, count) => {
    const parts = partsOf(files, count, 500);
    expect(pathsOf(parts.flat()).sort()).toEqual(pathsOf(files).sort());
    expect(partsOf(files.toReversed(), count, 500)).toEqual(parts);
  });
  await fc.assert(property, { numRuns: 20 });
});

describe("by the recorded durations", () => {
  const { steps, files: recorded } = readDurations();
  const files = Object.entries(recorded).map(([path, seconds]) =>
    fileOf(path, seconds, path.endsWith("simulation.test.ts") ? { workers: 2, isUrgent: true } : {}),
  );
  const secondsForFiles = BUDGET_SECONDS - Object.values(steps).reduce((sum, seconds) => sum + seconds);

  it("every file of the core exists", () => {
    expect(CORE.filter((path) => !existsSync(join(root, path)))).toEqual([]);
  });

  it("what always runs leaves a fifth of the budget to the others", () => {
    const core = files.filter(({ path }) => CORE.includes(path));
    expect(secondsForFiles - secondsFor(core)).toBeGreaterThan(BUDGET_SECONDS / 5);
  });

  it("no file waits more than ten runs for its turn, even if every package changes each time", () => {
    const takingTurns = files.filter((file) => !isNightly(file));
    let longestWait = 0;
    for (let run = 1; run <= 24; run++) {
      longestWait = Math.max(longestWait, ...takingTurns.map(({ lastRun }) => run - lastRun));
      for (const file of runOf(files, secondsForFiles, { seed: `${run}` }).ran) file.lastRun = run;
    }
    expect(longestWait).toBeLessThanOrEqual(10);
  });
});
