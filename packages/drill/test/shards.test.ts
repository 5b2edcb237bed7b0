import { expect, it } from "vitest";
import { chooseAttack } from "../src/faults/reshard.ts";
import { checkOwners } from "../src/shards/owners.ts";
import type { ShardsReport, ShardsRule } from "../src/shards/report.ts";
import { membersPerShardOf, reshardingPending, type ScaleContext, scaleShards } from "../src/shards/scale.ts";

const increment = (shard: number, value: number, calledAt: number) => ({
  key: "k",
  shard,
  value,
  calledAt,
  returnedAt: calledAt + 5,
});

it("a slot handover lasts from the last call to the old owner to the first answer of the new one", () => {
  const verdict = checkOwners([increment(0, 1, 0), increment(1, 4, 50), increment(0, 2, 10), increment(1, 5, 60)]);
  expect(verdict).toEqual({ broken: [], handovers: [{ from: 10, to: 55 }] });
});

it("two owners of a slot are detected by a duplicate or stale counter value", () => {
  expect(checkOwners([increment(0, 1, 0), increment(0, 2, 10), increment(1, 2, 10)]).broken).toEqual([
    "Shards 0 and 1 both counted k up to 2.",
  ]);
  expect(checkOwners([increment(1, 7, 0), increment(0, 3, 10)]).broken).toEqual([
    "Shard 0 counted k up to 3 after shard 1 had reached 7.",
  ]);
});

it("the number of members per shard is never guessed when ambiguous, and can't be changed", () => {
  const rule = { defaultMembersPerShard: 3, maxMembersPerShard: 9 } as ShardsRule;
  const members = (facts: object) =>
    membersPerShardOf(rule, { shards: 2, before: { layout: null }, configured: undefined, replicas: 3, ...facts });
  const before = { layout: { membersPerShard: 2, shards: 1 } };
  const known = [{}, { replicas: 5, membersPerShard: 5 }, { configured: "1" }, { before, configured: "5" }];
  expect(known.map(members)).toEqual([3, 5, 1, 2]);
  expect(() => members({ replicas: 5 })).toThrow("--members");
  expect(() => members({ configured: "many" })).toThrow("--members");
  expect(() => members({ before, membersPerShard: 3 })).toThrow("can't change");
});

const report = {
  layout: { membersPerShard: 3, shards: 2 },
  isBalanced: true,
  minReplicas: 6,
  slotsLeft: 0,
  moves: [],
  problems: [],
} as unknown as ShardsReport;

it("resharding is finished only when the shard count is accepted, slots have moved and the pods suffice", () => {
  expect(reshardingPending(report, 2, 6)).toBeUndefined();
  expect(reshardingPending(report, 1, 3)).toContain("accept 1");
  expect(reshardingPending({ ...report, minReplicas: 9 }, 2, 6)).toBeDefined();
  expect(reshardingPending({ ...report, isBalanced: false, slotsLeft: 9 }, 2, 6)).toBe("9 slots to move");
});

it("resharding reports how many keys each move has copied", () => {
  const moves = [{ from: 0, to: 1, slots: 9, keysCopied: 500 }];
  expect(reshardingPending({ ...report, isBalanced: false, slotsLeft: 9, moves }, 2, 6)).toBe(
    "9 slots to move, from shard 0 to 1 (500 keys copied)",
  );
});

it.each([
  ["keeps the Leases of shards without pods while it is not known how many pods are needed", 0, []],
  ["keeps the Lease of a shard that is needed, though it has no pods", 6, ["kv-2"]],
  ["deletes the Leases of shards that have neither slots nor pods", 3, ["kv-1", "kv-2"]],
])("%s", async (_, minReplicas, expected) => {
  const deleted: string[] = [];
  const kube = {
    raw: async () => ({ ...report, isCoordinator: true, minReplicas }),
    get: async () => ({ spec: { replicas: 3 } }),
    list: async () => ({ items: ["kv", "kv-1", "kv-2", "kv-other"].map((name) => ({ metadata: { name } })) }),
    delete: async (_: unknown, name: string) => deleted.push(name),
    patch: () => Promise.reject("came to the setting"),
  };
  const spec = { containers: [{ env: [{ name: "SHARDS_FILE" }] }] };
  const pods = () => [{ metadata: { name: "kv-0" }, spec, status: { phase: "Running" } }];
  const wait = (missing: () => unknown) => missing();
  const context = { kube, statefulSet: "kv", pods, wait } as unknown as ScaleContext;
  const rule = { lease: "kv", maxMembersPerShard: 9 } as ShardsRule;
  await expect(scaleShards(context, rule, { shards: 3 })).rejects.toBe("came to the setting");
  expect(deleted).toEqual(expected);
});

it("injects a fault only while slots move, and only into a shard whose members are all ready", () => {
  const queue = [
    { role: "source", verb: "killed" },
    { role: "target", verb: "paused" },
  ] as const;
  const shards = [2, 3].map((readyMembers, shard) => ({
    shard,
    primary: `p${shard}`,
    readyMembers,
    slots: 0,
    keys: 0,
  }));
  expect(chooseAttack(queue, { ...report, shards })).toBeUndefined();
  expect(
    chooseAttack(queue, { ...report, shards, moves: [{ from: 0, to: 1, slots: 9, keysCopied: 0 }] }),
  ).toMatchObject({
    attack: queue[1],
    primary: "p1",
  });
});
