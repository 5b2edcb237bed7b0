import { expect, it } from "vitest";
import { shardsState } from "../src/shards.ts";

it("status calls fewer shards balanced only once the Lease lets the surplus pods go", () => {
  const report = {
    layout: { shards: 1, membersPerShard: 2 },
    isBalanced: true,
    shards: [{ shard: 1, readyMembers: 2 }],
  };
  expect([4, 2].map((minReplicas) => shardsState({ ...report, minReplicas }))).toEqual([
    "1 wanted, settling",
    "1, balanced; the pods of the others can be scaled away",
  ]);
});
