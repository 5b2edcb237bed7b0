import { expect, it } from "vitest";
import { largestShard, ownNode, slotOf } from "../src/service/redis-cluster.ts";

it("computes the slot of the specification's example", () => {
  expect(slotOf("123456789")).toBe(0x31c3);
});

it("takes the shard with the most members, without the slots that are moving to it", () => {
  const other = "x 10.0.0.9:6379@16379 master - 0 1 9 connected 16000-16383";
  const nodes = [
    "a 10.0.0.1:6379@16379 myself,master - 0 0 1 connected 0-99",
    "b 10.0.0.2:6379@16379 myself,master - 0 0 2 connected 100-199 300 [50-<-a]",
    "c 10.0.0.3:6379@16379 myself,slave b 0 0 2 connected",
    "d 10.0.0.4:6379@16379 myself,master - 0 0 0 connected",
  ].map((line, n) => ownNode(`db-${n}`, `${other}\n${line}\n`));
  expect(largestShard(nodes)).toEqual({
    members: ["db-1", "db-2"],
    slots: [
      [100, 199],
      [300, 300],
    ],
  });
  expect(largestShard(nodes.slice(3))).toBeUndefined();
});
