import { Random } from "@coracle/sim";
import { expect, it } from "vitest";
import { needsSnapshot } from "../src/faults/snapshot.ts";
import type { FaultReport } from "../src/faults/types.ts";
import { defaultPlan, failoverTimeoutMs, type PlanFacts, reordered, whySkipped } from "../src/plan.ts";
import { isInMemory } from "../src/plan-facts.ts";

const usual = { isEmbedded: true, replicas: 3, dataOutlives: "pod" } as PlanFacts;
const faultsOf = (facts: Partial<PlanFacts>, seed = 1) =>
  defaultPlan({ ...usual, ...facts }, new Random(seed)).flatMap(({ fault, refusal }) => (refusal ? [] : [fault]));
const failover = (ms: number) =>
  ({ fault: "partition", target: "a", newLeader: "b", firstWriteMs: ms, recoveredMs: ms }) as FaultReport;

it("touches no volume on a real cluster, and deletes only a pod that has a PVC", () => {
  expect(faultsOf({ isEmbedded: false, allowsWipe: true })).toEqual(["partition", "pause", "delete", "kill"]);
  expect(faultsOf({ isEmbedded: false, dataOutlives: "process" })).toEqual(["partition", "pause", "kill"]);
});

it("risks all members' data only if there is a copy, and wipes only with consent", () => {
  const risky = (facts: Partial<PlanFacts>) =>
    [...new Set(faultsOf(facts))].filter((name) => /wipe|reboot|power/.test(name));
  expect(risky({})).toEqual(["power-loss", "power-loss-failover", "reboot"]);
  expect(risky({ allowsWipe: true })).toEqual(["power-loss", "power-loss-failover", "reboot", "wipe"]);
  expect(risky({ allowsWipe: true, whyNoCopy: "too large" })).toEqual([]);
  const crashSafe = risky({ allowsWipe: true, whyNoCopy: "too large", isCrashSafe: true });
  expect(crashSafe).toContain("power-loss");
  expect(crashSafe).not.toContain("wipe");
  expect(risky({ dataOutlives: "process" })).toEqual([]);
  expect(faultsOf({ replicas: 1, dataOutlives: "nothing" })).toEqual([]);
});

it.each([{ isInMemory: true }, { dataOutlives: "nothing" }] as const)("ends no process of a store with %o", (facts) => {
  for (const isEmbedded of [true, false])
    for (const replicas of [1, 2, 3]) {
      const names = faultsOf({
        ...facts,
        isEmbedded,
        replicas,
        allowsWipe: true,
        hasSnapshots: true,
        isLong: true,
        checksData: true,
      });
      expect(
        names.filter((name) => /kill|delete|wipe|reboot|power|crash|snapshot|full|volume|flip|tail/.test(name)),
      ).toEqual([]);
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

it("damages a disk only in a drill with a duration, and only if members check their data and may lose it", () => {
  const all = { isLong: true, checksData: true, allowsWipe: true };
  const damages = (facts: Partial<PlanFacts>) => faultsOf({ ...all, ...facts }).includes("bit-flip");
  expect([{}, { isLong: false }, { checksData: false }, { allowsWipe: false }].map(damages)).toEqual([
    true,
    false,
    false,
    false,
  ]);
});

it("cuts a follower off together with the leader if there are five replicas", () => {
  expect([3, 5].map((replicas) => faultsOf({ replicas })[0])).toEqual(["partition", "minority"]);
});

it("begins a later round with the faults that have run least often", () => {
  const plan = (["partition", "cut-link", "snapshot", "cut-link", "reboot"] as const).map((fault) => ({ fault }));
  const counts = { partition: 4, snapshot: 3, reboot: 2 };
  for (const seed of [1, 2, 3])
    expect(reordered(plan, { counts }, new Random(seed)).map(({ fault }) => fault)).toEqual([
      "cut-link",
      "cut-link",
      "reboot",
      "snapshot",
      "partition",
    ]);
});

it("takes its order from the seed", () => {
  expect(faultsOf({}, 2)).toEqual(faultsOf({}, 2));
  expect(new Set([1, 2, 3, 4, 5].map((seed) => faultsOf({}, seed).join())).size).toBeGreaterThan(2);
});

const after = (count: number, elapsedMs: number) => ({ done: Array(count).fill(failover(1)), elapsedMs });

it("skips a fault that would end too late, or wait in vain", () => {
  const step = { fault: "lagging-follower", needsFailover: true } as const;
  expect(whySkipped(step, after(10, 80_000))).toBeUndefined();
  expect(whySkipped({ fault: "snapshot" }, after(10, 80_000))).toContain("two minutes");
  expect(whySkipped(step, after(2, 80_000))).toContain("two minutes");
  expect(whySkipped(step, after(0, 0))).toContain("no other member");
  expect(whySkipped(step, { ...after(0, 0), earlier: { failovers: 1 } })).toBeUndefined();
  const histories = [[], [failover(100)], [failover(15_000)]];
  expect(histories.map((done) => failoverTimeoutMs(done, "pause"))).toEqual([45_000, 8000, 30_000]);
  expect(failoverTimeoutMs([failover(100)], "power-loss-failover")).toBe(45_000);
});

it("with a duration, skips a fault that would end after it, but never a round's first", () => {
  expect(whySkipped({ fault: "snapshot" }, { ...after(1, 1000), leftMs: 6000 })).toBeUndefined();
  expect(whySkipped({ fault: "snapshot" }, { ...after(1, 1000), leftMs: 4000 })).toContain("the time was up");
  expect(whySkipped({ fault: "snapshot" }, { ...after(0, 0), leftMs: -1 })).toBeUndefined();
});
