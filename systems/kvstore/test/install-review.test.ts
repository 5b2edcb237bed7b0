import { expect, test } from "vitest";
import { reviewCopies } from "../src/archive/install/review.ts";

const claim = (first, last, shard, epoch) => ({ first, last, shard, epoch });
const [LOW, HIGH] = [claim(0, 8191, 0, 1), claim(8192, 16_383, 1, 2)];
const copyOf = (record) => ({ keys: 1, expired: 0, record });
const review = (first, second) =>
  reviewCopies([copyOf({ shard: 0, ...first })], { hasShards: true, others: [{ shard: 1, ...second }] });

test("shards that own each slot once are installed", () => {
  expect(review({ claims: [LOW, HIGH] }, { claims: [HIGH] })).toEqual({ summary: "1 key" });
});

test.each([
  ["two own a slot", { claims: [claim(0, 16_383, 0, 1)] }, { claims: [HIGH] }],
  ["none owns a slot", { claims: [LOW, HIGH] }, { claims: [] }],
  ["a move is under way", { claims: [LOW] }, { claims: [HIGH], incoming: {} }],
  ["a slot has left and come back since the copy", { claims: [LOW] }, { claims: [claim(0, 9, 0, 3), HIGH] }],
])("shards are not installed if %s", (_, first, second) => {
  expect(review(first, second)).toEqual({ unsuited: "slots were moving between the shards" });
});

test.each([
  ["a shard's copy into a store without shards", copyOf({ shard: 0, claims: [] }), /another layout/],
  ["half a migration", { ...copyOf(undefined), isImporting: true }, /migration/],
])("%s is not installed", (_, copy, reason) => {
  expect(reviewCopies([copy], { hasShards: false, others: [] }).unsuited).toMatch(reason);
});
