/** `SIM_SEED=n` replays a seed. */
import { seedCount } from "@coracle/testing";
import { expect, test } from "vitest";
import { Replacement } from "./sim/replacement.ts";

const { SIM_SEED } = process.env;
const seeds = SIM_SEED ? [Number(SIM_SEED)] : [...Array(seedCount(300)).keys()];

test("members that install a backup found one group, and lose no acknowledged write", { timeout: 600_000 }, () => {
  const outcomes = new Set<boolean>();
  const problems = seeds.flatMap((seed) => {
    const replacement = new Replacement(seed);
    outcomes.add(replacement.run());
    return replacement.problems.map((problem) => `SIM_SEED=${seed}: ${problem}`);
  });
  expect(problems).toEqual([]);
  if (!SIM_SEED) expect(outcomes).toEqual(new Set([true, false]));
});
