import type { ShardsReport } from "@coracle/kube/shards";
import { expect, it } from "vitest";
import { chooseAttack } from "../src/faults/reshard.ts";
import { scaleShards } from "../src/index.ts";
import { checkOwners } from "../src/shards/owners.ts";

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

it("scaleShards rejects with the drill's own error if it can't be done", async () => {
  const context = { kube: { get: async () => undefined }, statefulSet: "kv" };
  await expect(scaleShards(context, {}, { shards: 2 })).rejects.toMatchObject({
    name: "DrillError",
    code: "impossible",
    message: "kv is not running here",
  });
});

const report = { layout: { membersPerShard: 3, shards: 2 }, moves: [] } as unknown as ShardsReport;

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
