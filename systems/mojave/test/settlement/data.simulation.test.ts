/** `SIM_SEEDS=200` runs more seeds, beginning at `SIM_FROM`. */
import { isQuickRun, seedCount } from "@coracle/testing";
import { loadBroken } from "@coracle/testing/broken";
import { describe, expect, it } from "vitest";
import { run } from "./sim/world.ts";

/** The quick run has only one seed, and 4 is the first with a rebuild. */
const FROM = Number(process.env.SIM_FROM ?? (isQuickRun ? 4 : 1));

it("Bitcoin has the data of every batch that counts as committed, and eventually of all batches", {
  timeout: 3_600_000,
}, async () => {
  const results = [];
  for (let seed = FROM; seed < FROM + seedCount(4); seed++) {
    results.push(await run(seed));
    expect(results.at(-1).problem, `replay with SIM_FROM=${seed}`).toBeUndefined();
  }
  expect(results.some(({ rebuilds, maxParts }) => rebuilds > 0 && maxParts > 1)).toBe(true);
});

it.skipIf(isQuickRun)(
  "Bitcoin has the data of every committed batch even if the sequencers' key is rotated meanwhile",
  { timeout: 3_600_000 },
  async () => {
    const results = [];
    for (let seed = FROM; seed < FROM + seedCount(4); seed++) {
      results.push(await run(seed, 0.25));
      expect(results.at(-1).problem, `replay with SIM_FROM=${seed}`).toBeUndefined();
    }
    expect(results.some(({ rebuilds, rotations }) => rebuilds > 0 && rotations > 0)).toBe(true);
  },
);

describe.skipIf(isQuickRun)("the simulation detects a deliberately broken committer", () => {
  // The number is the seed at which to begin.
  it.each<[string, string, string, string, number]>([
    ["counts a commitment that lacks parts", "progress", "isComplete: isNext && isLast", "isComplete: isNext", 1],
    [
      "publishes the first part of the data in place of each later one",
      "plan",
      "subarray(index * size, (index + 1) * size)",
      "subarray(0, size)",
      1,
    ],
    ["can't spend a commit whose script is lost", "decide", "!end?.commitScript || end.leaf", "!end?.commitScript", 12],
    [
      "counts committed batches that a restored rollup no longer has",
      "progress",
      "hasBatch(batch) ? batch.number : fallbackBatch",
      "batch.number",
      25,
    ],
  ])("that %s", { timeout: 600_000 }, async (_, file, from, to, first) => {
    const world = new URL("./sim/world.ts", import.meta.url);
    const broken = await loadBroken<{ run: typeof run }>(world, [{ file: `src/settlement/${file}.ts`, from, to }]);
    let seed = first;
    while (seed < first + 50 && (await broken.run(seed)).problem === undefined) seed++;
    expect(seed).toBeLessThan(first + 50);
    expect((await run(seed)).problem).toBeUndefined();
  });
});
