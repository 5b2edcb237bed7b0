/** Hash slots, and the map that a member makes of the shards' claims. */
import { expect, it } from "vitest";
import { latestClaims } from "../src/shards/map.ts";
import { quotaOf } from "../src/shards/plan.ts";
import { highestSlots, SLOTS, slotOf, without } from "../src/shards/slot.ts";

const slot = (key: string): number => slotOf(Buffer.from(key));

it("has the check value of CRC-16/XMODEM", () => {
  expect(slot("123456789")).toBe(0x31c3);
});

it.each([
  ["{user1000}.following", "user1000"],
  ["foo{{bar}}zap", "{bar"],
  ["foo{bar}{zap}", "bar"],
])("hashes %s by its tag", (key, tag) => {
  expect(slot(key)).toBe(slot(tag));
});

it("hashes the whole key if its first braces are empty or not closed", () => {
  expect(new Set(["foo{}{bar}", "foo{bar", "bar", ""].map(slot)).size).toBe(4);
});

it("takes slots from ranges", () => {
  expect(
    without(
      [
        [0, 9],
        [20, 29],
      ],
      [
        [3, 4],
        [9, 21],
      ],
    ),
  ).toEqual([
    [0, 2],
    [5, 8],
    [22, 29],
  ]);
  expect(
    highestSlots(
      [
        [0, 9],
        [20, 29],
      ],
      12,
    ),
  ).toEqual([
    [8, 9],
    [20, 29],
  ]);
});

it.each([1, 3, 100])("shares all slots among %i shards", (wanted) => {
  const quotas = Array.from({ length: wanted + 1 }, (_, shard) => quotaOf(shard, wanted));
  expect([quotas.reduce((sum, quota) => sum + quota), quotas.at(-1)]).toEqual([SLOTS, 0]);
});

it("believes the latest claim to each slot, and leaves out slots without one", () => {
  const claim = (first: number, last: number, shard: number, epoch: number) => ({ first, last, shard, epoch });
  const heard = [claim(5, 6, 2, 3), claim(0, 9, 0, 1), claim(4, 9, 1, 2), claim(8, 9, 1, 2), claim(20, 29, 1, 2)];
  const latest = [claim(0, 3, 0, 1), claim(4, 4, 1, 2), claim(5, 6, 2, 3), claim(7, 9, 1, 2), claim(20, 29, 1, 2)];
  expect(latestClaims(heard)).toEqual(latest);
});
