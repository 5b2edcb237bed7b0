import { expect, it } from "vitest";
import type { ShardsReport, ShardsRule } from "../src/shards/report.ts";
import { membersPerShardOf, reshardingPending, type ScaleContext, scaleShards } from "../src/shards/scale.ts";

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
