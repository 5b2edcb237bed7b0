/**
 * Tests both directions of the bridge with faults drawn from seeds. To run more seeds, beginning at `SIM_FROM`:
 * `SIM_SEEDS=50000 npx vitest run systems/mezo/test/bridge/simulation.test.ts`. `SIM_SEED=17` replays one.
 */
import { Random } from "@coracle/sim";
import { isQuickRun, seedCount } from "@coracle/testing";
import { loadBroken } from "@coracle/testing/broken";
import { describe, expect, it } from "vitest";
import { MezoWorld, run } from "./sim/world.ts";

const ONLY = process.env.SIM_SEED;
const COUNT = ONLY === undefined ? seedCount(250) : 1;
const FROM = Number(ONLY ?? process.env.SIM_FROM ?? 1);
const FAILED_SEEDS = [8, 18, 26, 31, 43, 57, 118, 181, 268, 360, 485, 744, 313_190];

async function check(seed: number) {
  const result = await run(seed);
  const replay = `SIM_SEED=${seed} npx vitest run systems/mezo/test/bridge/simulation.test.ts -t "under faults"`;
  expect(result.problems, `replay: ${replay}\n${result.history.join("\n")}`).toEqual([]);
  return result;
}

it("the simulated bridge stays solvent and completes every transfer under faults", {
  timeout: 36_000_000,
}, async () => {
  const sum = { credited: 0, paid: 0 };
  for (let seed = FROM; seed < FROM + COUNT; seed++) {
    const { credited, paid } = await check(seed);
    sum.credited += credited;
    sum.paid += paid;
  }
  if (COUNT >= 50) expect(Math.min(sum.credited, sum.paid) / COUNT, "transfers in a run").toBeGreaterThan(5);
});

it.each(FAILED_SEEDS)("regression: seed %i passes", { timeout: 60_000 }, async (seed) => void (await check(seed)));

it("the bridge simulation is deterministic for its seed", { timeout: 60_000 }, async () => {
  expect(await run(5)).toEqual(await run(5));
});

it("after a restart, a payable withdrawal is found behind thousands of unpayable ones", {
  timeout: 120_000,
}, async () => {
  const random = new Random(1);
  const world = new MezoWorld(random);
  for (let step = 0; step < 8; step++) await world.step(random);
  world.burn(1n, 0xe7);
  const [first] = world.mezo.withdrawals;
  const tooLarge = Array.from({ length: 5200 }, (_, at) => ({ ...first, sequence: BigInt(at + 2), amount: 10_000n }));
  world.mezo = { ...world.mezo, withdrawals: [first, ...tooLarge] };
  for (const account of world.mezo.validators) world.start(account);
  expect(world.reporter.watch.transfer(1n)?.state).toBe("waiting");
  for (let step = 0; step < 12; step++) await world.step(random);
  expect(world.reporter.watch.transfer(1n)?.state).toBe("paid");
  expect(world.reporter.watch).toMatchObject({ isChecked: true, waiting: 5200 });
});

it("a lack of signers is reported even while new withdrawals keep arriving", { timeout: 60_000 }, async () => {
  const random = new Random(1);
  const world = new MezoWorld(random, { count: 2 });
  world.faults.down(random);
  for (let count = 1; count <= 20; count++) {
    const withdrawal = { sequence: BigInt(count), recipient: new Uint8Array(20).fill(1), amount: 1n };
    world.mezo = { ...world.mezo, withdrawals: [...world.mezo.withdrawals, withdrawal] };
    await world.step(random);
  }
  expect(world.sidecar.payouts.problems).toEqual([expect.stringContaining("it needs 2. Not heard from: 0x")]);
});

describe.skipIf(isQuickRun)("the simulation detects a mutant of the bridge", () => {
  // Few seeds show some of the faults, so such a row says at which one to begin.
  it.each<[string, string, string, string, number?]>([
    [
      "assumes after a restart that all earlier withdrawals are paid",
      "open-withdrawals.ts",
      "this.#unchecked = this.#lastIndex;",
      "this.#unchecked = 0n;",
    ],
    [
      "does not compare a payout's recipient and amount with the withdrawal's",
      "claims.ts",
      "if (final === fingerprintOf(",
      "if (0n < fingerprintOf(",
    ],
    ["treats a payout as final before its block is finalized", "payouts.ts", 'block("finalized")', 'block("latest")'],
    [
      "retries refused payouts ahead of all others",
      "claims.ts",
      "refused?.block ?? -RETRY_BLOCKS",
      "-RETRY_BLOCKS",
      118,
    ],
    ["never raises a fee", "payout-sender.ts", "replaceableAt: number + MAX_MISSED_BLOCKS", "replaceableAt: Infinity"],
    [
      "has no ceiling for fees",
      "payout-sender.ts",
      "min(this.#ceiling, account.balance / gas)",
      "account.balance / gas",
    ],
    ["keeps a low tip in its last fee bump", "fees.ts", "max(tip, ceiling / 10n)", "tip", 43],
    [
      "sends a fee bump with a new nonce",
      "payout-sender.ts",
      "{ nonce: account.nonce, gas",
      "{ nonce: account.nonce + (previous ? 1 : 0), gas",
    ],
    ["never updates the contract's signers", "payouts.ts", "if (handover) return { handover };", ""],
    [
      "lets a validator leave although the signers lose their quorum",
      "signer-watch.ts",
      "if (!setWithoutQuorum) return undefined;",
      "return undefined;",
      14,
    ],
    [
      "counts signers as active before it has heard from them",
      "signer-watch.ts",
      "= notActive.",
      "= this.#silent.",
      744,
    ],
    [
      "does not recheck what an older sidecar has reported as paid",
      "withdrawal-watch.ts",
      "||= isPaid",
      "||= false",
      181,
    ],
    ["mints on a chain that has lost paid withdrawals", "history-check.ts", "if (payout !== UNPAID &&", "if (false &&"],
    ["needs the state of the final block", "pruned-states.ts", "depth > MAX_DEPTH", "true"],
    ["takes the newest balance for the final one", "contract-state.ts", "tbtcBalance - inflow", "tbtcBalance"],
    ["lets the owner cancel any withdrawal", "cancellations.ts", " && isStuck(withdrawal)", ""],
    ["gives up a search for old logs", "payout-search.ts", "this.#now() + search.pauseMs", "Infinity"],
    ["mints deposits that are not final", "lock-follower.ts", '"finalized", signal', '"latest", signal', 15],
    ["accepts another Ethereum chain or contract", "identity.ts", "return key && ", "return undefined && "],
  ])("that %s", { timeout: 600_000 }, async (_, file, from, to, first = 1) => {
    const world = new URL("./sim/world.ts", import.meta.url);
    const broken = await loadBroken<{ run: typeof run }>(world, [{ file: `src/bridge/${file}`, from, to }]);
    let seed = first;
    while (seed < first + 500 && (await broken.run(seed)).problems.length === 0) seed++;
    expect(seed, "a seed that violates an invariant").toBeLessThan(first + 500);
  });
});
