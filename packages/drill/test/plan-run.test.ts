import { Random } from "@coracle/sim";
import { expect, it } from "vitest";
import { junitOf } from "../src/junit.ts";
import { burstOfWrites } from "../src/pacing.ts";
import type { PlanFacts } from "../src/plan.ts";
import { followPlan } from "../src/plan-run.ts";
import { concludeReport } from "../src/report.ts";
import { quietFacts } from "./quiet-facts.ts";

const usual = { isEmbedded: true, replicas: 3, dataOutlives: "pod" } as PlanFacts;
const REQUIRED = ["partition", "pause-partition", "kill", "power-loss", "power-loss-failover"];

/** Each fault takes ten minutes. `effectOf` returns "impossible", or what its report has besides a failover. */
async function follow(
  facts: Partial<PlanFacts>,
  effectOf = (_fault: string, _count: number): unknown => ({}),
  options = {},
) {
  const [reports, skipped, impossible] = [[], [], new Set()];
  const runStep = async ({ fault }) => {
    const effect = effectOf(fault, reports.filter((each) => each.fault === fault).length);
    if (effect === "impossible") impossible.add(fault);
    else reports.push({ fault, target: "a", newLeader: "b", ...(effect as object) });
  };
  const run = { reports, skipped, impossible, runStep, random: new Random(1), hasAnomaly: async () => false };
  const missing = await followPlan({ ...usual, ...facts }, { ...run, now: () => 600_000 * reports.length, ...options });
  return { missing, ran: reports.map(({ fault }) => fault), skipped };
}

it.each([
  [{}, REQUIRED],
  [{ hasLongBackoff: true }, REQUIRED],
  [{ replicas: 2 }, ["partition", "pause-partition", "kill", "power-loss", "reboot", "reboot"]],
  [{ isEmbedded: false }, ["partition", "pause", "kill"]],
  [{ isInMemory: true }, ["partition", "pause-partition"]],
])("with %o, the slowest machine still runs %j", async (facts, faults) => {
  const { ran, missing } = await follow(facts);
  expect([new Set(ran), missing]).toEqual([new Set(faults), []]);
  expect(ran[0]).toBe("partition");
});

it.each([
  [1000, "snapshot"],
  [600_000, "power-loss"],
])("if a fault takes %i ms, a store with snapshots first loses power under %s alone", async (eachMs, fault) => {
  let count = 0;
  const effectOf = (name) => ++count && { includes: name === "snapshot" ? ["power-loss"] : [] };
  const { ran, missing } = await follow({ hasSnapshots: true }, effectOf, { now: () => eachMs * count });
  expect([ran.slice(3, 5), missing]).toEqual([[fault, "power-loss-failover"], []]);
});

it("a full drill leaves nothing out for lack of time", async () => {
  const { ran, skipped } = await follow({}, undefined, { isFull: true });
  expect(skipped).toEqual([]);
  expect(ran).toEqual(expect.arrayContaining([...REQUIRED, "election-crash", "clock-back", "reboot"]));
});

it.each([
  [true, /power/, ["partition", "pause-partition", "kill", "reboot"]],
  [false, /kill/, ["partition", "pause"]],
])("a class that the cluster can't inject is not missed (embedded: %s)", async (isEmbedded, impossible, ran) => {
  const found = await follow({ isEmbedded }, (fault) => (impossible.test(fault) ? "impossible" : {}));
  expect(found).toMatchObject({ ran, missing: [] });
});

it.each([
  [1, []],
  [2, ["process pauses"]],
])("a pause that takes no full effect %i times is tried twice, and then %j is missing", async (times, missing) => {
  const effectOf = (fault, count) => (fault === "pause" && count < times ? { untried: "a failover" } : {});
  const found = await follow({ isEmbedded: false }, effectOf);
  expect(found).toMatchObject({ ran: ["partition", "pause", "kill", "pause"], missing });
});

it.each([
  [{ missingClasses: ["crashes"] }, "A pass needs a test of crashes"],
  [{ undecided: ["k"] }, "reached its limit on the key k"],
])("a drill with %o has no verdict, also in JUnit", (facts, words) => {
  const report = concludeReport({ ...quietFacts, ...facts });
  expect(report).toMatchObject({ broken: [], noVerdict: expect.stringContaining(words) });
  expect(junitOf(report)).toMatch(new RegExp(`name="verdict"[^>]*><error message="[^"]*${words}`));
});

it.each([
  [100, true, 2000],
  [1000, false, 11_000],
])("with a write every %i ms, a burst has enough of them: %s, after %i ms", async (everyMs, hasEnough, tookMs) => {
  let now = 0;
  const recorder = { now: () => now, writeTimes: Array(50).fill(-1) };
  const wait = async (missing) => {
    while (missing() !== undefined) {
      now += everyMs;
      recorder.writeTimes.push(now);
    }
  };
  expect(await burstOfWrites({ load: { burst() {} }, recorder, limitMs: 10_000, wait }, 0)).toBe(hasEnough);
  expect(now).toBe(tookMs);
});
