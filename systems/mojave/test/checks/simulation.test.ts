/** `SIM_FROM=17 SIM_SEEDS=1 npx vitest run systems/mojave/test/checks/simulation.test.ts` replays a seed. */
import { isQuickRun, seedCount } from "@coracle/testing";
import { loadBroken } from "@coracle/testing/broken";
import { describe, expect, it } from "vitest";
import { run } from "./sim/world.ts";

const FROM = Number(process.env.SIM_FROM ?? 1);

it("nodes follow honest sequencers under faults, and none that mint or censor", { timeout: 3_600_000 }, async () => {
  for (let seed = FROM; seed < FROM + seedCount(5); seed++) {
    const { problem, history } = await run(seed);
    expect(problem, `replay with SIM_FROM=${seed}\n${history.join("\n")}`).toBeUndefined();
  }
});

describe.skipIf(isQuickRun)("the simulation detects a deliberately broken build", () => {
  // Few seeds show some of the faults, so such a row says at which one to begin.
  it.each<[string, string, string, string, number?]>([
    [
      "counts unconfirmed deposits",
      "checks/checker",
      "confirmed(allBlocks, activation.confirmations)",
      "confirmed(allBlocks, 1)",
    ],
    [
      "lets one deposit back many mints",
      "checks/mints",
      "addTo(draft, names.minted(depositKeyOf(address, amount)), amount);",
      "draft.set(names.minted(depositKeyOf(address, amount)), fromInteger(amount));",
    ],
    ["lets any donation cover an unbacked mint", "checks/bitcoin", "isCover(outputs)", "to[19] === 0xc0"],
    ["accepts the refund of a paid withdrawal", "checks/mints", "addTo(draft, names.returned(script), amount);", ""],
    ["accepts a second refund of a withdrawal", "checks/mints", "withdrawal.isReturned ||", ""],
    [
      "keeps deposits that Bitcoin has undone",
      "checks/bitcoin",
      "await undoAbove(draft, step.undoneAbove, yieldNow);",
      ";",
      7,
    ],
    [
      "calls a mint unbacked while its Bitcoin node merely lags",
      "checks/checker",
      "needed > 0 && needed > scannedHeight(this.#store)",
      "false",
    ],
    [
      "lets the sequencers drop any forced transaction",
      "checks/checker",
      'decideInclusion(node, raw, header.timestamp) === "drop"',
      "true",
    ],
    [
      "trusts block timestamps to excuse an overdue forced transaction",
      "checks/checker",
      " && number < this.#overdueSeen.highest",
      "",
    ],
    [
      "enforces a forced transaction's deadline one block late",
      "checks/checker",
      "first.due <= height",
      "first.due < height",
    ],
    [
      "keeps refusing sequencers that include a forced transaction after an outage",
      "node/lookahead",
      "if (forcedId) this.#forcedIds.set(toHex(forcedId), height);",
      "",
    ],
    [
      "derives blocks from Bitcoin without validating them",
      "rebuild/derive",
      "return checker?.admit(block, options);",
      "return undefined;",
    ],
  ])("that %s", { timeout: 600_000 }, async (_, file, from, to, first = 1) => {
    const world = new URL("./sim/world.ts", import.meta.url);
    const broken = await loadBroken<{ run: typeof run }>(world, [{ file: `src/${file}.ts`, from, to }]);
    let seed = first;
    while (seed < first + 8 && (await broken.run(seed)).problem === undefined) seed++;
    expect(seed).toBeLessThan(first + 8);
  });
});
