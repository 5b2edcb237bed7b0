/**
 * Tests the bridge with faults drawn from seeds. To run more seeds, beginning at `SIM_FROM`: `SIM_SEEDS=5000 npx vitest
 * run systems/mojave/test/bridge/simulation.test.ts`. `SIM_SEED=17` replays one.
 */
import { isQuickRun, seedCount } from "@coracle/testing";
import { loadBroken } from "@coracle/testing/broken";
import { describe, expect, it } from "vitest";
import { run, runWithRebuilds } from "./sim/world.ts";

const COUNT = seedCount(300);
const FROM = Number(process.env.SIM_FROM ?? 1);
const ONLY = process.env.SIM_SEED;

async function passes(seed: number) {
  const result = await run(seed);
  const replay = `SIM_SEED=${seed} npx vitest run systems/mojave/test/bridge/simulation.test.ts`;
  expect(result.problems, `replay: ${replay}\n${result.history.join("\n")}`).toEqual([]);
  return result;
}

describe("the simulated bridge stays solvent and completes every withdrawal under faults", () => {
  it("for many seeds", { timeout: 3_600_000 }, async () => {
    if (ONLY !== undefined) return void (await passes(Number(ONLY)));
    const results = [];
    for (let seed = FROM; seed < FROM + COUNT; seed++) results.push(await passes(seed));
    for (const [end, perRun] of [["credited", 8] as const, ["paid", 6] as const, ["returned", 0.5] as const])
      expect(results.reduce((sum, result) => sum + result[end], 0) / COUNT, end).toBeGreaterThan(perRun);
  });

  it("if the rollup is rebuilt from Bitcoin", { timeout: 3_600_000 }, async () => {
    let rebuilds = 0;
    for (let seed = FROM; seed < FROM + Math.max(8, seedCount(40)); seed++) {
      const { problems, history } = await runWithRebuilds(seed);
      expect(problems, `replay with SIM_FROM=${seed}\n${history.join("\n")}`).toEqual([]);
      rebuilds += history.filter((line) => line.includes("rebuild")).length;
    }
    expect(rebuilds).toBeGreaterThan(0);
  });

  it("a run is deterministic for its seed", async () => {
    expect(await run(5)).toEqual(await run(5));
  });
});

describe.skipIf(isQuickRun)("the simulation detects a deliberately broken bridge", () => {
  // Few seeds show some of the faults, so such a row says at which one to begin.
  it.each<[string, string, string, string, number?]>([
    ["credits a deposit again", "bridge/deposits/deposits", "if (draft.get(recordNames.deposit(id))) return;", ""],
    ["does not wait for confirmations", "bitcoin/follow", "= confirmations - 1;", "= 0;"],
    [
      "accepts a Bitcoin node of another chain",
      "settlement/same-chain",
      "if (name !== checkedTip) await",
      "if (false) await",
    ],
    [
      "does not spend the previous payout's change",
      "bridge/ledger/coins",
      "anchors.concat(others.sort(largestFirst))",
      "anchors.concat(others).sort(largestFirst)",
      90,
    ],
    [
      "refunds a withdrawal whose payout it has signed",
      "bridge/payouts/payout-records",
      "due?.wasSigned || consolidationFees > 0n",
      "false",
      420,
    ],
    [
      "never abandons a payout that can't be confirmed",
      "bridge/payouts/payout-step",
      "(isLate && !hasCoins)",
      "false",
      29,
    ],
    [
      "ignores the limit on a transaction's inputs",
      "bridge/ledger/plan",
      "soloSelection.inputs > request.maxInputs",
      "false",
    ],
    [
      "begins to read Bitcoin at its tip, and so misses deposits",
      "bridge/bridge",
      "return startHeight ??",
      "return 1e9 ??",
      20,
    ],
    ["lets a small withdrawal hold up others", "bridge/payouts/replacements", "[same, wayFor(all),", "[same,"],
    [
      "waits for ever for a payout that a restore has erased",
      "bridge/payouts/payout-coins",
      "coins.indexOf(spent) < required",
      "false",
    ],
    [
      "does not recheck what an earlier version recorded as paid",
      "bridge/blocks/upgrade",
      "await beginRescan(draft, context.yieldNow);",
      "",
      25,
    ],
    [
      "misses a rollback that an earlier version had begun",
      "bridge/blocks/connect-block",
      "draft.totals.held += uncounted;",
      "",
      70,
    ],
    [
      "does not charge consolidation fees to the withdrawal",
      "bridge/ledger/payments",
      "sum + BigInt(fee.satoshis)",
      "sum",
    ],
    [
      "does not reopen a withdrawal whose payout a reorg has removed",
      "bridge/blocks/connect-block",
      "reopenWithdrawal(draft, number);",
      ";",
      88,
    ],
    [
      "counts a later withdrawal as paid",
      "bridge/ledger/payments",
      "numbers: tag\n",
      "numbers: tag ? rangeOf(0n, 99n) : tag\n",
      85,
    ],
    ["hides a shortfall", "bridge/shortfall", "owed > held ?", "false ?"],
  ])("that %s", { timeout: 600_000 }, async (_, file, from, to, first = 1) => {
    const world = new URL("./sim/world.ts", import.meta.url);
    const broken = await loadBroken<{ run: typeof run }>(world, [{ file: `src/${file}.ts`, from, to }]);
    let seed = first;
    while (seed < first + 1_000 && (await broken.run(seed)).problems.length === 0) seed++;
    expect(seed).toBeLessThan(first + 1_000);
    await passes(seed);
  });

  it.each([
    ["credits a deposit again", "draft.set(recordNames.deposit(source), fromInteger(number));", 3],
    [
      "pays a withdrawal that was returned",
      'endWithdrawal(draft, BigInt(source), { state: "returned", credit: String(number) });',
      11,
    ],
    ["leaves deposits out of the total that it owes", "draft.totals.owed += gwei / GWEI_PER_SATOSHI;", 47],
  ])("that %s after a rebuild", { timeout: 600_000 }, async (_, from, first) => {
    const changes = [{ file: "src/bridge/blocks/rebuilt-mints.ts", from, to: ";" }];
    const world = new URL("./sim/world.ts", import.meta.url);
    const broken = await loadBroken<{ runWithRebuilds: typeof runWithRebuilds }>(world, changes);
    let seed = first;
    while (seed < first + 200 && (await broken.runWithRebuilds(seed)).problems.length === 0) seed++;
    expect(seed).toBeLessThan(first + 200);
    expect((await runWithRebuilds(seed)).problems).toEqual([]);
  });
});
