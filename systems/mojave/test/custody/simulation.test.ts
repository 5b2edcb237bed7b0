/**
 * The bridge's simulation, with signers: they lag, lose their disks and are replaced, and a dishonest one helps a dishonest
 * sequencer. `SIM_SEEDS=5000` runs more seeds, beginning at `SIM_FROM`.
 */
import { isQuickRun, seedCount } from "@coracle/testing";
import { loadBroken } from "@coracle/testing/broken";
import { describe, expect, it } from "vitest";
import { runWithSigners } from "../bridge/sim/world.ts";

const FROM = Number(process.env.SIM_FROM ?? 1);
const COUNT = seedCount(40);

it("with signers, the bridge stays solvent, completes withdrawals, and pays nothing for an unbacked mint", {
  timeout: 3_600_000,
}, async () => {
  let [paid, moves] = [0, 0];
  for (let seed = FROM; seed < FROM + COUNT; seed++) {
    const result = await runWithSigners(seed);
    expect(result.problems, `replay with SIM_FROM=${seed}\n${result.history.join("\n")}`).toEqual([]);
    paid += result.paid;
    moves += result.moves;
  }
  expect(paid / COUNT).toBeGreaterThan(5);
  expect(moves).toBeGreaterThan(0);
});

describe.skipIf(isQuickRun)("the simulation detects deliberately broken", () => {
  // Few seeds show some of the faults, so such a row says at which one to begin.
  it.each<[string, string, string, string, number?]>([
    ["forgets which withdrawals are paid", "custody/liabilities", "due.delete(number);\n    sum", "sum", 13],
    ["treats every mint as backed", "custody/liabilities", "gwei === 0n || isDonation(to)", "true"],
    ["signs despite a shortfall", "custody/decide", "liabilities.owed > sumOf(coins)", "false"],
    ["signs for any fee", "custody/decide", "proposal.feeRate > maxFeeRate", "false", 5],
    [
      "does not spend the previous payout's change",
      "bridge/ledger/vaults",
      "[anchor, ...current.filter((coin) => coin !== anchor)]",
      "current",
      115,
    ],
    ["ignores Bitcoin's reorgs", "custody/reader", "undoneAbove !== undefined", "false", 10],
    [
      "loses deposits to a former address",
      "bridge/blocks/connect-block",
      "applyUnswept(draft, transaction, { height, isCoinbase: false, vaultScript, formerScripts, vaults });",
      ";",
      19,
    ],
  ])("custody that %s", { timeout: 600_000 }, async (_, file, from, to, first = 1) => {
    const world = new URL("../bridge/sim/world.ts", import.meta.url);
    const changes = [{ file: `src/${file}.ts`, from, to }];
    const broken = await loadBroken<{ runWithSigners: typeof runWithSigners }>(world, changes);
    let seed = first;
    while (seed < first + 1_000 && (await broken.runWithSigners(seed)).problems.length === 0) seed++;
    expect(seed).toBeLessThan(first + 1_000);
    expect((await runWithSigners(seed)).problems).toEqual([]);
  });
});
