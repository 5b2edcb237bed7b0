/** `SIM_SEEDS=5000` runs more seeds, beginning at `SIM_FROM`. */
import { isQuickRun, seedCount } from "@coracle/testing";
import { loadBroken } from "@coracle/testing/broken";
import { describe, expect, it } from "vitest";
import { run } from "./sim.ts";

const FROM = Number(process.env.SIM_FROM ?? 1);
const COUNT = seedCount(9);

it("every payment to the bridge is credited or refunded once, at its own cost", { timeout: 3_600_000 }, async () => {
  let [credits, refunds] = [0, 0];
  for (let seed = FROM; seed < FROM + COUNT; seed++) {
    const result = await run(seed);
    expect.soft(result.problems, `replay with SIM_FROM=${seed}`).toEqual([]);
    credits += result.credits;
    refunds += result.refunds;
  }
  expect(Math.min(credits, refunds)).toBeGreaterThanOrEqual(COUNT);
});

describe.skipIf(isQuickRun)("the simulation detects a deliberately broken bridge that", () => {
  // The number is the seed at which to begin, since few show some of the faults.
  it.each<[string, string, string, string, number]>([
    ["forgets which deposits are refunded", "custody/liabilities", "ledger.unnamed.delete(id);", ";", 2],
    ["sweeps coins of the reserves", "custody/decide-sweep", "state.coins.has(outpoint)", "false", 1],
    ["forwards anew after a deep reorg", "bridge/sweeps/sweeper", "if (undone)", "if (false)", 27],
    ["keeps refunds that a reorg has undone", "bridge/blocks/connect-block", "undoRefunds(draft, height);", ";", 45],
  ])("%s", { timeout: 600_000 }, async (_, file, from, to, first) => {
    const broken = await loadBroken<{ run: typeof run }>(new URL("./sim.ts", import.meta.url), [
      { file: `src/${file}.ts`, from, to },
    ]);
    let seed = first;
    while (seed < first + 100 && (await broken.run(seed)).problems.length === 0) seed++;
    expect(seed).toBeLessThan(first + 100);
    expect((await run(seed)).problems).toEqual([]);
  });
});
