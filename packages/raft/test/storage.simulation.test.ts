/** The core on disks that flip bits, lose their tails, go back in time and lose power. `SIM_SEED=17` replays one seed. */
import { isQuickRun, seedCount } from "@coracle/testing";
import { loadBroken, type Mutation } from "@coracle/testing/broken";
import { describe, expect, it } from "vitest";
import { type RunOptions, run } from "./sim/world.ts";

const ONLY = process.env.SIM_SEED;
const firstSeeds = (count: number) => Array.from({ length: count }, (_, i) => i + 1);

/** An old volume does no harm only as long as members wait for each other after a start. */
const optionsOf = (seed: number): RunOptions => ({
  seed,
  hasStorageFaults: true,
  startWaitTicks: Infinity,
  faultyMs: 5000,
});

it("with one bad disk at a time, nothing acknowledged is lost, and every member is repaired", {
  timeout: 3_600_000,
}, () => {
  const seeds = ONLY === undefined ? firstSeeds(seedCount(300)) : [Number(ONLY)];
  let repairs = 0;
  for (const seed of seeds) {
    const result = run(optionsOf(seed));
    expect(result.problems, `SIM_SEED=${seed}\n${result.faults.join("\n")}`).toEqual([]);
    repairs += result.repairs;
  }
  if (ONLY === undefined) expect(repairs).toBeGreaterThan(isQuickRun ? 0 : seeds.length / 2);
});

const change = (file: string, from: string, to: string): Mutation => ({ file: `src/core/${file}`, from, to });
const LOST_ENTRY = /without entry|both lead|committed term/;

describe.skipIf(isQuickRun)("the simulation finds a core that", () => {
  it.each<[string, RegExp, Mutation[]]>([
    [
      "takes part although it knows of a loss",
      LOST_ENTRY,
      [
        change("recovery.ts", "if (!recovery) return true;", "if (!recovery || recovery.loss) return true;"),
        change("survey.ts", "!mayStartAnew(node, recovery, report)", "!hasIntactQuorum(node, recovery)"),
      ],
    ],
    ["trusts an old volume", LOST_ENTRY, [change("core.ts", "config.startWaitTicks > 0", "false")]],
    [
      "sets its files aside before it knows of an intact copy",
      /set its files aside/,
      [change("survey.ts", "!mayStartAnew(node, recovery, report)", "false")],
    ],
    ["never repairs itself", /after healing/, [change("survey.ts", "!mayStartAnew(node, recovery, report)", "true")]],
    [
      "does not send lost entries again",
      /after healing/,
      [
        change(
          "progress.ts",
          "if (prevIndex <= this.match) this.match = 0;",
          "if (prevIndex <= this.match) return false;",
        ),
      ],
    ],
  ])("%s", { timeout: 600_000 }, async (_, expected, changes) => {
    const broken = await loadBroken<{ run: typeof run }>(new URL("./sim/world.ts", import.meta.url), changes);
    const found = firstSeeds(1000).find((seed) => expected.test(broken.run(optionsOf(seed)).problems.join()));
    expect(found, "a seed that breaks a promise").toBeDefined();
  });
});
