import { Random } from "@coracle/sim";
import { expect, it } from "vitest";
import type { FaultReport } from "../src/faults/types.ts";
import { defaultPlan, failoverTimeoutMs, type PlanFacts, whySkipped } from "../src/plan.ts";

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
  expect(risky({})).toEqual(["power-loss", "reboot"]);
  expect(risky({ allowsWipe: true })).toEqual(["power-loss", "reboot", "wipe"]);
  expect(risky({ allowsWipe: true, whyNoCopy: "too large" })).toEqual([]);
  expect(risky({ dataOutlives: "process" })).toEqual([]);
  expect(faultsOf({ replicas: 1, dataOutlives: "nothing" })).toEqual([]);
});

it("takes its order from the seed", () => {
  expect(faultsOf({}, 2)).toEqual(faultsOf({}, 2));
  expect(faultsOf({}, 2)).not.toEqual(faultsOf({}, 1));
});

it("skips a fault that would end too late, or wait in vain", () => {
  const step = { fault: "lagging-follower", needsFailover: true } as const;
  expect(whySkipped(step, [failover(5000)], 80_000)).toBeUndefined();
  expect(whySkipped(step, [failover(40_000)], 80_000)).toContain("two minutes");
  expect(whySkipped(step, [], 0)).toContain("no other member");
  expect([[], [failover(100)], [failover(15_000)]].map(failoverTimeoutMs)).toEqual([45_000, 8000, 30_000]);
});
