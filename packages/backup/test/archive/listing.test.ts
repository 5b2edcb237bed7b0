import { expect, test } from "vitest";
import { beforeAllShards } from "../../src/catalogue/listing.ts";

test("a flush of several shards offers the time before the first, and a later flush its own", () => {
  const flush = (shard: number, timeMs: number) => ({ shard, timeMs, text: "FLUSHALL", toTime: `${timeMs - 1}` });
  const events = [flush(0, 100), flush(1, 113), flush(1, 900), flush(0, 60_000)];
  expect(beforeAllShards(events).map(({ toTime }) => toTime)).toEqual(["99", "99", "899", "59999"]);
});
