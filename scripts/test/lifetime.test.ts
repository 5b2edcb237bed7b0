import { Random } from "@coracle/sim";
import { describe, expect, it } from "vitest";
import { planRounds } from "../../bench/lifetime/plan.ts";
import { allowing, RESOURCES } from "../../bench/lifetime/resources.ts";
import { describeScaling, faultOfCosts, faultsOfScaling } from "../../bench/lifetime/scaling.ts";
import { isFault, judge, type Law } from "../../bench/lifetime/verdict.ts";

const SECONDS = 3600;
const FLAT: Law = { follows: "nothing", noise: 16 };
const HISTORY: Law = { follows: "history", noise: 16 };

/** An hour that stands for 100 days, with a little noise. `valueAt` gets the ages of the run and of the process. */
function series(valueAt: (seconds: number, processSeconds: number) => number, restartSeconds = Infinity) {
  const random = new Random(1);
  return Array.from({ length: SECONDS / 10 }, (_, at) => at * 10).map((seconds) => ({
    seconds,
    days: (100 * seconds) / SECONDS,
    process: String(Math.floor(seconds / restartSeconds)),
    value: valueAt(seconds, seconds % restartSeconds) + random.between(0, 4),
  }));
}

const warmUp = (seconds: number) => 200 - 150 * Math.exp(-seconds / 100);
const staircase = (seconds: number) => 100 + 25 * [400, 1100, 2700].filter((step) => step < seconds).length;

describe("a resource that must not grow", () => {
  it.each([
    ["a constant", series(() => 100)],
    ["a sawtooth", series((seconds) => 100 + (seconds % 300))],
    ["a sawtooth whose last tooth fills a third of the run", series((seconds) => 100 + (seconds % 1200))],
    ["a rise within the noise", series((seconds) => 100 + seconds / 400)],
  ])("is flat with %s", (_, points) => {
    expect(judge(points, FLAT).finding).toBe("flat");
  });

  it.each([
    ["levels off", "a slow warm-up", series((seconds) => warmUp(seconds / 5)), 50, 200],
    ["levels off", "an early step", series((seconds) => (seconds < 1000 ? 100 : 300)), 100, 300],
    ["rises in steps", "a late step", series((seconds) => (seconds < 2000 ? 100 : 300)), 100, 300],
  ])("%s with %s, which is no fault, and says from what to what", (finding, _, points, from, to) => {
    const verdict = judge(points, FLAT);
    expect(verdict).toMatchObject({ finding, floor: { from: expect.closeTo(from, -1), to: expect.closeTo(to, -1) } });
    expect([isFault(verdict), verdict.perDay]).toEqual([false, undefined]);
  });

  it.each([
    ["a leak", series((seconds) => 100 + seconds / 50)],
    ["a leak under a sawtooth", series((seconds) => 100 + seconds / 50 + (seconds % 100))],
    ["a leak after a warm-up", series((seconds) => warmUp(seconds) + seconds / 50)],
    ["a leak that begins late", series((seconds) => 100 + Math.max(0, seconds - 2400) / 10)],
    ["a leak of an operation that runs at uneven intervals", series(staircase)],
    ["a leak that restarts hide", series((_, age) => 100 + age / 20, 400)],
    ["a start that takes more each time", series((seconds, age) => 100 + (seconds - age) / 50, 200)],
  ])("keeps rising with %s", (_, points) => {
    expect(judge(points, FLAT).finding).toBe("keeps rising");
  });

  it("shows the rise within a process if restarts hide it", () => {
    const points = series((_, age) => 100 + age / 3, 400);
    expect(judge(points, FLAT).floor).toEqual({ from: expect.closeTo(100, -1), to: expect.closeTo(200, -1) });
  });

  it("is flat if it only warms up after each restart", () => {
    const points = series((_, age) => Math.min(200, 50 + age), 400);
    expect(judge(points, { ...FLAT, warmUpSeconds: 150 }).finding).toBe("flat");
  });

  it("gets no verdict on its trend if no process outlives its warm-up", () => {
    const points = series((_, age) => age, 200);
    expect(judge(points, { ...FLAT, warmUpSeconds: 150 }).finding).toBe("too short for a trend");
  });

  it("may fill its allowance, but not go on", () => {
    const points = series((seconds) => seconds / 10);
    expect(judge(points, { ...FLAT, allowance: 400 }).finding).toBe("rises within its allowance");
    expect(isFault(judge(points, { ...FLAT, allowance: 400 }))).toBe(false);
    expect(judge(points, { ...FLAT, allowance: 200 }).finding).toBe("keeps rising");
  });

  it("may take steps within its allowance, but not two beyond it", () => {
    const findingWith = (allowance: number) => judge(series(staircase), { ...FLAT, allowance }).finding;
    expect([findingWith(180), findingWith(130)]).toEqual(["rises within its allowance", "keeps rising"]);
  });

  it("may fill its caches on top of what it began with, but not go on", () => {
    const points = series((seconds) => 1000 + seconds / 10);
    const findingWith = (allowance: number) => judge(points, { ...FLAT, allowance, isAllowanceOnTop: true }).finding;
    expect([findingWith(400), findingWith(200)]).toEqual(["rises within its allowance", "keeps rising"]);
  });

  it("has an allowance for caches only in the members that have them", () => {
    const lawOf = allowing("memory", [/^kvstore-\d/, 100]);
    expect(lawOf("kvstore-1")).toEqual({ ...RESOURCES.memory.law, allowance: 100, isAllowanceOnTop: true });
    expect(lawOf("kvstore-backup-agent")).toEqual(RESOURCES.memory.law);
  });

  it("fails with one value above the manifests' limit, or above what the live data needs", () => {
    const points = series((seconds) => (seconds === 1000 ? 500 : 100));
    expect(judge(points, FLAT, 400).finding).toBe("above its limit");
    expect(judge(points, { ...FLAT, max: 400 }).finding).toBe("more than the live data needs");
  });
});

describe("a resource that follows the history", () => {
  it("has a rate, and a day on which it reaches its limit", () => {
    const { finding, perDay, fullOnDay } = judge(
      series((seconds) => seconds),
      HISTORY,
      36_000,
    );
    expect(finding).toBe("grows with the history");
    expect(perDay).toBeCloseTo(36, 1);
    expect(fullOnDay).toBeCloseTo(1000, -1);
  });

  it("has the same rate if new disks interrupt it", () => {
    const points = series((_, age) => age, 1000);
    expect(judge(points, HISTORY).perDay).toBeCloseTo(36, 0);
  });

  it("fails if it grows with the square of the history", () => {
    const points = series((seconds) => seconds ** 2 / 1000);
    expect(judge(points, HISTORY).finding).toBe("rises ever faster");
  });
});

describe("an operation on ten times the data", () => {
  const small = { seconds: 2, cpuSeconds: 1, peakBytes: 100, limitBytes: 1000 };

  it("may take ten times as long", () => {
    expect(faultOfCosts(small, { ...small, seconds: 20, cpuSeconds: 10, peakBytes: 900 })).toBeUndefined();
  });

  it.each([
    [{ cpuSeconds: 20 }, "20 times the CPU time"],
    [{ seconds: 100 }, "50 times as long"],
    [{ peakBytes: 1001 }, "more memory"],
  ])("fails with %o", (change, fault) => {
    expect(faultOfCosts(small, { ...small, ...change })).toContain(fault);
  });

  const measured = (size: number) => [
    { name: "restore", size: 1000, cost: small },
    { name: "scrub", size: 1000, cost: small },
    { name: "restore", size, cost: { ...small, cpuSeconds: 12 * small.cpuSeconds } },
  ];

  it("is judged by the sizes that a chain has really had", () => {
    expect(faultsOfScaling(measured(10_000))).toEqual([]);
    expect(faultsOfScaling(measured(6000))).toEqual(["To restore takes 12 times the CPU time for 6 times the data."]);
  });

  it("has an empty cell for a size at which it was not measured", () => {
    const [, table] = describeScaling({ name: "mezo" }, measured(10_000));
    expect(table).toContain("| seconds, 1,000 blocks | seconds, 10,000 blocks |");
    expect(table).toContain("| scrub | 2.0 |  | 1.0 |  |");
  });
});

describe("the plan of a run", () => {
  const operations = ["a", "b", "c", "d"];
  const plan = (seed: number) => planRounds(operations, 3, new Random(seed));

  it("interrupts each operation once in three rounds", () => {
    const interrupted = plan(1).filter(({ isInterrupted }) => isInterrupted);
    expect(plan(1)).toHaveLength(12);
    expect(interrupted.map(({ operation }) => operation).sort()).toEqual(operations);
  });

  it("takes its order from the seed", () => {
    expect(plan(1)).toEqual(plan(1));
    expect(plan(1)).not.toEqual(plan(2));
  });
});

it("gives no rate, and no day on which the volume is full, for files that never change", () => {
  const points = series(() => 0).map((point) => ({ ...point, value: 28_672 }));
  expect(judge(points, HISTORY, 2 ** 30)).toEqual({ finding: "flat", peak: 28_672 });
});
