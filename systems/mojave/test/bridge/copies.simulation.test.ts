/** Old disks, clones and deposed sequencers on one Bitcoin. `SIM_FROM=17 SIM_SEEDS=1` replays a seed. */
import { isQuickRun, seedCount } from "@coracle/testing";
import { loadBroken } from "@coracle/testing/broken";
import { describe, expect, it } from "vitest";
import { run } from "./sim/copies.ts";

const FROM = Number(process.env.SIM_FROM ?? 1);
const COUNT = seedCount(60);

it("no copy of the sequencers pays twice, or replaces a commitment without an order", {
  timeout: 3_600_000,
}, async () => {
  const results = [];
  for (let seed = FROM; seed < FROM + COUNT; seed++) {
    results.push(await run(seed));
    expect(results.at(-1).problem, `replay with SIM_FROM=${seed}`).toBeUndefined();
  }
  const events =
    COUNT >= 24 ? ["stops", "paid", "signed", "depositions", "replaced"] : COUNT > 1 ? ["stops", "paid"] : [];
  for (const event of events)
    expect(
      results.some((result) => result[event] > 0),
      event,
    ).toBe(true);
});

it.skipIf(isQuickRun)(
  "two of three signers keep sequencers that ignore a shortfall from paying twice",
  { timeout: 600_000 },
  async () => {
    const mutation = { file: "src/bridge/payouts/payable.ts", from: "if (hasShortfall(records)) return [];", to: "" };
    const broken = await loadBroken<{ run: typeof run }>(new URL("./sim/copies.ts", import.meta.url), [mutation]);
    let refused = 0;
    // These seeds have signers and forced restores.
    for (let seed = 6; seed <= 72; seed += 6) {
      const result = await broken.run(seed);
      expect(result.problem, `seed ${seed}`).toBeUndefined();
      refused += result.refused;
    }
    expect(refused).toBeGreaterThan(0);
  },
);

describe.skipIf(isQuickRun)("the simulation detects sequencers", () => {
  // The last number is the step between seeds: every third has forced restores, and every fourth a takeover.
  it.each([
    [
      "that go on with any disk",
      "settlement/authority",
      'if (verdict.kind === "same") return',
      "return",
      /old disk|without an order/,
      1,
    ],
    [
      "that pay despite a shortfall",
      "bridge/payouts/payable",
      "if (hasShortfall(records)) return [];",
      "",
      /were paid/,
      3,
    ],
    ["that don't read Bitcoin first", "leader/gate", "if (hasBitcoin) this", "if (false) this", /makes a block/, 1],
    ["that don't wait until a takeover is judged", "forced/task", "!awaitsBridge(records)", "true", /takeover/, 4],
  ])("%s", { timeout: 600_000 }, async (_, file, from, to, expected, step) => {
    const world = new URL("./sim/copies.ts", import.meta.url);
    const broken = await loadBroken<{ run: typeof run }>(world, [{ file: `src/${file}.ts`, from, to }]);
    let seed = step;
    while (seed < 60 * step && !expected.test((await broken.run(seed)).problem ?? "")) seed += step;
    expect(seed).toBeLessThan(60 * step);
    expect((await run(seed)).problem).toBeUndefined();
  });
});
