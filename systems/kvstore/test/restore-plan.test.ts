import { expect, test } from "vitest";
import { shardsToAsk } from "../src/backup/shards/restore-plan.ts";

test("a restore is refused at once if it would have to ask a shard on another store's disks", () => {
  const known = [[[0, 8191]], []].map((slots, shard) => ({ shard, slots, members: [{ id: `m-${shard}` }] }));
  const reported = [{ shard: 0 }, { shard: 1, isForeign: true }];
  expect(shardsToAsk(known, reported, false)).toEqual([known[0]]);
  expect(() => shardsToAsk(known, reported, true)).toThrow("different stores");
});
