import { Random } from "@coracle/sim";
import { expect, it } from "vitest";
import { isHopeless, needsSnapshot } from "../src/faults/snapshot.ts";
import type { FaultReport } from "../src/faults/types.ts";
import { defaultPlan, failoverTimeoutMs, type PlanFacts, reordered, whySkipped } from "../src/plan.ts";
import { isInMemory } from "../src/plan-facts.ts";

const usual = { isEmbedded: true, replicas: 3, dataOutlives: "pod" } as PlanFacts;
const faultsOf = (facts: Partial<PlanFacts>, seed = 1) =>
  defaultPlan({ ...usual, ...facts }, new Random(seed)).flatMap(({ fault, refusal }) => (refusal ? [] : [fault]));
const failover = (ms: number) => ({ target: "a", newLeader: "b", firstWriteMs: ms, recoveredMs: ms }) as FaultReport;

it("touches no volume on a real cluster, and deletes only a pod that has a PVC", () => {
  expect(faultsOf({ isEmbedded: false, allowsWipe: true })).toEqual(["partition", "pause", "delete", "kill"]);
  expect(faultsOf({ isEmbedded: false, dataOutlives: "process" })).toEqual(["partition", "pause", "kill"]);
});

it("risks all members' data only if there is a copy, and wipes only with consent", () => {
  const risky = (facts: Partial<PlanFacts>) =>
    [...new Set(faultsOf(facts))].filter((name) => /wipe|reboot|power/.test(name));
  expect(risky({})).toEqual(["power-loss-failover", "power-loss", "reboot"]);
  expect(risky({ allowsWipe: true })).toEqual(["power-loss-failover", "power-loss", "reboot", "wipe"]);
  expect(risky({ allowsWipe: true, whyNoCopy: "too large" })).toEqual([]);
  expect(risky({ dataOutlives: "process" })).toEqual([]);
  expect(faultsOf({ replicas: 1, dataOutlives: "nothing" })).toEqual([]);
});

it.each([{ isInMemory: true }, { dataOutlives: "nothing" }] as const)("ends no process of a store with %o", (facts) => {
  for (const isEmbedded of [true, false])
    for (const replicas of [1, 2, 3]) {
      const names = faultsOf({ ...facts, isEmbedded, replicas, allowsWipe: true, hasSnapshots: true });
      expect(names.filter((name) => /kill|delete|wipe|reboot|power|crash|snapshot/.test(name))).toEqual([]);
    }
});

it.each([
  [undefined, undefined, false],
  [undefined, true, false],
  [undefined, false, true],
  [false, true, true],
  [true, false, false],
])(
  "a leader that answers %s on its persistence, and %s on new files, is in memory: %s",
  async (says, wrote, result) => {
    const members = { members: () => [{ name: "a" }], pods: () => [{ metadata: { name: "a" } }], leader: () => "a" };
    const [context, plugin] = [{ hasWrittenSince: async () => wrote }, { isPersistent: async () => says }];
    expect(await isInMemory(context, plugin, members, 0)).toBe(result);
  },
);

it("takes a disk away after a power loss only from three replicas or more", () => {
  expect([1, 2, 3].map((replicas) => faultsOf({ replicas }).includes("power-loss-failover"))).toEqual([
    false,
    false,
    true,
  ]);
});

it.each([
  [[11, 11], false],
  [[12, 11], false],
  [[12, undefined], false],
  [[12, 30], true],
])("a log that ends at 10 needs a snapshot if the others begin at %j: %s", (firsts, isNeeded) => {
  const others = firsts.map((firstIndex) => firstIndex && { firstIndex, lastIndex: 50 });
  expect(needsSnapshot({ firstIndex: 1, lastIndex: 10 }, others)).toBe(isNeeded);
});

it.each([
  [0, 256, 4000, false],
  [16, 256, 6000, true],
  [60, 256, 6000, false],
  [1, 0, 29_000, false],
  [500, 0, 31_000, true],
])("%i of at least %i bytes of ballast after %i of 30,000 ms are hopeless: %s", (bytes, minBytes, ms, result) => {
  expect(isHopeless(bytes, minBytes, ms, 30_000)).toBe(result);
});

it("gives later rounds the same steps in another order, with kill before all restarts", () => {
  const plan = defaultPlan(usual, new Random(1));
  const [first, later] = [plan, reordered(plan, new Random(2))].map((steps) => steps.map(({ fault }) => fault));
  expect(later.slice(0, 2)).toEqual(["partition", "kill"]);
  expect(later).not.toEqual(first);
  expect(later.toSorted()).toEqual(first.toSorted());
});

it("takes its order from the seed", () => {
  expect(faultsOf({}, 2)).toEqual(faultsOf({}, 2));
  expect(new Set([1, 2, 3, 4, 5].map((seed) => faultsOf({}, seed).join())).size).toBeGreaterThan(2);
});

it("skips a fault that would end too late, or wait in vain", () => {
  const step = { fault: "lagging-follower", needsFailover: true } as const;
  expect(whySkipped(step, [failover(5000)], 80_000)).toBeUndefined();
  expect(whySkipped(step, [failover(40_000)], 80_000)).toContain("two minutes");
  expect(whySkipped(step, [], 0)).toContain("no other member");
  expect(whySkipped({ fault: "snapshot" }, [failover(6000)], 80_000)).toContain("two minutes");
  const histories = [[], [failover(100)], [failover(15_000)]];
  expect(histories.map((done) => failoverTimeoutMs(done, "pause"))).toEqual([45_000, 8000, 30_000]);
  expect(failoverTimeoutMs([failover(100)], "power-loss-failover")).toBe(45_000);
});

it("with a duration, skips a fault only when the time is up, and never a round's first", () => {
  expect(whySkipped({ fault: "snapshot" }, [failover(40_000)], 500_000, 1)).toBeUndefined();
  expect(whySkipped({ fault: "snapshot" }, [failover(100)], 0, 0)).toContain("the time was up");
  expect(whySkipped({ fault: "partition" }, [], 0, -1)).toBeUndefined();
});
