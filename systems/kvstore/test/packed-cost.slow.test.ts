/** A packed collection is searched and copied for each member that a write names, however short the request is. */
import { afterEach, beforeAll, expect, it, vi } from "vitest";
import { workLimitsOf } from "../src/server/work-limits.ts";
import { LongWrites } from "../src/server/writes/long-writes.ts";
import { CostEstimate } from "../src/store/apply/estimate.ts";
import { operation } from "../src/store/apply/operations.ts";
import { send, type Words } from "./support/conversation.ts";
import { sharedSolo } from "./support/fixtures.ts";

const solo = sharedSolo({ workLimits: { ...workLimitsOf(32), longSteps: 10_000 } });
const run = (...commands: Words[]) => send(solo.server.port, ...commands);
const times = (count: number, ...words: string[]): string[] => Array.from({ length: count }, () => words).flat();
const FULL = Array.from({ length: 511 }, (_, n) => [String(n).padEnd(64, "f"), "v".repeat(64)]).flat();

beforeAll(async () => void expect(await run(["hset", "h", ...FULL, "a", "1"])).toEqual([":512"]));
afterEach(() => void vi.restoreAllMocks());

it.each([
  ["HEXPIRE", ["hexpire", "h", "1000", "fields", "200", ...times(200, "a")], /^\*200 \[:1, /],
  ["HSET", ["hset", "h", ...times(100, "a", "2", "a", "3")], /^:0$/],
  ["HDEL", ["hdel", "h", ...times(1000, "b")], /^:0$/],
])("%s that repeats one field many times runs on the worker thread", async (_, words, answer) => {
  const long = vi.spyOn(LongWrites.prototype, "attempt");
  expect(await run(words)).toEqual([expect.stringMatching(answer)]);
  expect(long).toHaveBeenCalledOnce();
});

it("repeated writes are estimated as cheap on a small hash, but not on a large one", () => {
  const areCheap = (...writes: string[][]): boolean => {
    const estimate = new CostEstimate(solo.store.reader(), 2 ** 21);
    return writes.every((words) => estimate.add(operation("edit", ...words)));
  };
  const few = (key: string): string[] => ["hset", key, ...times(5, "a", "1")];
  const often = (key: string): string[][] => Array.from({ length: 20 }, () => few(key));
  expect([areCheap(few("h")), areCheap(...often("h"))]).toEqual([true, false]);
  const filling = FULL.filter((_, i) => i % 2 === 0).map((field) => ["hset", "new", field, "1"]);
  expect([areCheap(...often("new")), areCheap(...filling), areCheap(...filling, ...often("new"))]).toEqual([
    ...[true, true, false],
  ]);
});
