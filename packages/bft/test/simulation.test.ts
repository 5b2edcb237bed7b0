/**
 * Tests the core with dishonest validators and with faults drawn from seeds. To run more seeds, beginning at
 * `SIM_FROM`: `SIM_SEEDS=5000 npx vitest run packages/bft/test/simulation.test.ts`. `SIM_SEED=17` replays one.
 */
import { isQuickRun, seedCount } from "@coracle/testing";
import { loadBroken, type Mutation } from "@coracle/testing/broken";
import { describe, expect, it } from "vitest";
import { type RunResult, run } from "./sim/world.ts";

const change = (file: string, from: string, to: string): Mutation => ({ file: `src/core/${file}`, from, to });
const FORGETS_LOCK = change(
  "rounds.ts",
  "const isLockCompatible = !node.locked || node.locked.hash === hash;",
  "const isLockCompatible = true;",
);
const TRUSTS_DISK = change("signer.ts", 'if (!config.key) return "allowed";', 'return "allowed";');
const { Core: liar } = await loadBroken<typeof import("../src/core/core.ts")>(
  new URL("../src/core/core.ts", import.meta.url),
  [FORGETS_LOCK, TRUSTS_DISK, change("signer.ts", "if (order <= 0) {", "if (false) {")],
);

const COUNT = seedCount(1500);
const FROM = Number(process.env.SIM_FROM ?? 1);
const ONLY = process.env.SIM_SEED;
const seeds = ONLY === undefined ? Array.from({ length: COUNT }, (_, i) => FROM + i) : [Number(ONLY)];

function expectKept(seed: number, { problems, faults }: RunResult): void {
  const replay = `SIM_SEED=${seed} npx vitest run packages/bft/test/simulation.test.ts -t "for every seed"`;
  expect(problems, `replay: ${replay}\n${faults.join("\n")}`).toEqual([]);
}

describe("simulated consensus stays safe and live under faults and Byzantine validators", () => {
  it("for every seed", { timeout: 3_600_000 }, () => {
    let halted = 0;
    const sum = { heights: 0, rounds: 0, evidence: 0, dishonest: 0 };
    for (const seed of seeds) {
      const result = run({ seed, liar });
      expectKept(seed, result);
      if (result.isHalted) halted++;
      for (const key of Object.keys(sum) as (keyof typeof sum)[]) sum[key] += result[key];
    }
    // Make sure that the runs covered enough; otherwise passing them means little.
    if (ONLY !== undefined) return;
    expect(halted).toBeLessThan(1 + seeds.length / 50);
    expect(sum.heights).toBeGreaterThan(seeds.length * 2);
    expect(sum.rounds).toBeGreaterThan(seeds.length);
    expect(sum.evidence).toBeGreaterThan(seeds.length / 2);
    expect(sum.dishonest).toBeGreaterThan(seeds.length);
  });

  it("a run is deterministic for its seed", () => {
    expect(run({ seed: 5, liar })).toEqual(run({ seed: 5, liar }));
  });
});

describe.skipIf(isQuickRun)("the simulation detects a mutant of the consensus core", () => {
  // Each fault has a seed to begin at, because some only show in rare courses of events, which take long to find.
  it.each<[string, number, Mutation[]]>([
    ["votes against its lock", 2100, [FORGETS_LOCK]],
    [
      "forgets its lock and votes when it has lost blocks",
      2200,
      [change("core.ts", "if (!resume(node)) pause", "if (true) pause")],
    ],
    [
      "goes on with a state that differs from the committed one",
      300,
      [change("check.ts", "if (!difference) return", "return")],
    ],
    ["accepts any block time", 950, [change("rounds.ts", " && received.isTimely", "")]],
    ["signs before its sign state is on disk", 1, [change("signer.ts", "if (!node.signed) return;", "return;")]],
    [
      "counts validators instead of their power",
      1,
      [
        change(
          "node.ts",
          "hasTwoThirds(power, node.chain.validators.total)",
          "hasTwoThirds(power, node.chain.validators.members.length)",
        ),
        change(
          "node.ts",
          "powerOf(node.chain.validators, validator);",
          "Math.min(1, powerOf(node.chain.validators, validator));",
        ),
      ],
    ],
    [
      "accepts half of the voting power as a quorum",
      1,
      [
        change(
          "node.ts",
          "hasTwoThirds(power, node.chain.validators.total)",
          "power * 2 >= node.chain.validators.total",
        ),
      ],
    ],
    [
      "accepts a peer's decided block without checking its commit",
      1,
      [
        change(
          "gossip.ts",
          "const hasQuorum = isCommitted(config, chain.validators, next.commit);",
          "const hasQuorum = true;",
        ),
      ],
    ],
    [
      "signs although its sign state was lost",
      600,
      [
        TRUSTS_DISK,
        change("signer.ts", 'node.signingState = "stale";\n  node.signingProgress', "node.signingProgress"),
      ],
    ],
  ])("%s", { timeout: 600_000 }, async (_, first, changes) => {
    const broken = await loadBroken<{ run: typeof run }>(new URL("./sim/world.ts", import.meta.url), changes);
    const found = Array.from({ length: 4000 }, (_, i) => first + i).find(
      (seed) => broken.run({ seed, liar }).problems.length > 0,
    );
    expect(found, "a seed that breaks a promise").toBeDefined();
  });
});
