/**
 * The committer, the bridge and `force` in a fee market. `SIM_SEEDS=2000` runs more seeds, beginning at `SIM_FROM`, and
 * prints what happened in them. `SIM_SEED=17` replays one, block by block.
 */
import { isQuickRun, seedCount } from "@coracle/testing";
import { loadBroken, type Mutation } from "@coracle/testing/broken";
import { describe, expect, it } from "vitest";
import type { run } from "./sim/world.ts";

const ONLY = process.env.SIM_SEED;
const FROM = Number(ONLY ?? process.env.SIM_FROM ?? 1);
const COUNT = ONLY ? 1 : seedCount(40);
const EVENTS = [
  "reveal with new coins",
  "payout",
  "child",
  "forced",
  "replacement",
  "eviction",
  "top-up",
  "empty block",
  "overload",
];

const print = (line: string) => process.stdout.write(`${line}\n`);
/** Also without a change: a bundle runs faster than the test runner's modules. */
const load = (...changes: Mutation[]) =>
  loadBroken<{ run: typeof run }>(new URL("./sim/world.ts", import.meta.url), changes);

it("the bridge stays solvent, every transfer ends, and each transaction is mined within 12 full blocks at up to twice the market's rate", {
  timeout: 14_400_000,
}, async () => {
  const world = await load();
  const total: Record<string, number> = {};
  const worst = { blocks: 0, factor: 0 };
  for (let seed = FROM; seed < FROM + COUNT; seed++) {
    const result = await world.run(seed, ONLY ? print : undefined);
    expect.soft(result.problems, `replay with SIM_SEED=${seed}\n${result.history.join("\n")}`).toEqual([]);
    for (const [event, count] of Object.entries(result.counts)) total[event] = (total[event] ?? 0) + count;
    worst.blocks = Math.max(worst.blocks, result.worst.blocks);
    worst.factor = Math.max(worst.factor, result.worst.factor);
  }
  if (process.env.SIM_SEEDS) print(JSON.stringify({ from: FROM, seeds: COUNT, worst, total }));
  if (COUNT >= 40) expect(EVENTS.filter((event) => !total[event])).toEqual([]);
});

it("a payout that waits for its fee limit does not hold up a move to new signers", async () => {
  const { problems, counts } = await (await load()).run(10_058);
  expect(problems).toEqual([]);
  expect(counts.move).toBeGreaterThan(0);
});

describe.skipIf(isQuickRun || ONLY || process.env.SIM_SEEDS)(
  "the simulation detects a deliberately broken engine",
  () => {
    // Few seeds show some of the faults, so each row says at which one to begin.
    it.each<[string, string, string, string, RegExp, number]>([
      ["raises too steeply", "fees/rate", "BUMP_FACTOR = 1.75", "BUMP_FACTOR = 3", /times the market/, 4],
      [
        "counts empty blocks as missed",
        "fees/rate",
        "missedBlocks > emptyBlocks",
        "missedBlocks > 0",
        /times the market/,
        3,
      ],
      ["takes a rate limit for a refusal", "bitcoin/rpc", "if (isOverload(cause))", "if (false)", /for a refusal/, 5],
      ["gives a reveal no new coins", "settlement/decide", "room / INPUT_SIZE", "0", /commitment .* missed/, 83],
      ["keeps no reserve for a child", "settlement/decide", "state.keepsReserve", "false", /withdrawal .* missed/, 19],
      [
        "ignores the default limit",
        "bridge/withdrawals/fee-limit",
        "DEFAULT_SHARE = 4n",
        "DEFAULT_SHARE = 1n",
        /limit forbids/,
        1,
      ],
      ["reports no wait", "fees/wait", "height - since >= OVERDUE_BLOCKS", "false", /called healthy/, 49],
    ])("that %s", { timeout: 600_000 }, async (_, file, from, to, symptom, first) => {
      const broken = await load({ file: `src/${file}.ts`, from, to });
      let seed = first;
      while (seed < first + 1_000 && !symptom.test((await broken.run(seed)).problems.join("\n"))) seed++;
      expect(seed).toBeLessThan(first + 1_000);
    });
  },
);
