import type { Operation } from "@coracle/sim";
import { type RegisterInput, registerModel } from "@coracle/sim";
import { describe, expect, it } from "vitest";
import { READER } from "../src/load.ts";
import { percentile } from "../src/percentile.ts";
import { checkHistory, longestGap, writesContinue } from "../src/verdict.ts";

type Op = Operation<RegisterInput, string | undefined>;

const write = (key: string, value: string, calledAt: number, returnedAt: number): Op => ({
  client: "c0",
  key,
  input: { type: "write", value },
  calledAt,
  returnedAt,
  output: Number.isFinite(returnedAt) ? "ok" : undefined,
});
const read = (key: string, output: string | undefined, calledAt: number, client = "c1"): Op => ({
  client,
  key,
  input: { type: "read" },
  calledAt,
  returnedAt: calledAt + 1,
  output,
});
const last = (key: string, output: string | undefined): Op => read(key, output, 1000, READER);

function verdictOf(history: readonly Op[]) {
  const writes = history.filter(({ output }) => output === "ok");
  return checkHistory(history, { model: registerModel }, new Map(writes.map((each) => [each.key, each])));
}

describe("the verdict", () => {
  it("accepts a valid register history, in which an unanswered write need not take effect", () => {
    const history = [
      write("a", "1", 0, 1),
      last("a", "1"),
      write("b", "1", 0, Number.POSITIVE_INFINITY),
      last("b", undefined),
    ];
    expect(verdictOf(history)).toEqual({
      anomalies: [],
      lost: [],
      lostWrites: [],
      isLinearizable: true,
      badHistory: [],
    });
  });

  it("counts a key as lost if its acknowledged write is missing at the end", () => {
    const history = [
      write("a", "1", 0, 1),
      last("a", undefined),
      write("b", "1", 0, 1),
      write("b", "2", 2, 3),
      last("b", "1"),
    ];
    const verdict = verdictOf(history);
    expect(verdict.lost).toEqual(["a", "b"]);
    expect(verdict.lostWrites[1]).toMatchObject({ input: { value: "2" }, acknowledgedAtMs: 3, found: "1" });
    expect(verdict.isLinearizable).toBe(false);
  });

  it("does not count a stale read as a lost write, and shows the shortest non-linearizable history", () => {
    const history = [
      write("a", "1", 0, 1),
      write("a", "2", 2, 3),
      read("a", "1", 4),
      last("a", "2"),
      write("b", "1", 0, 1),
      read("b", undefined, 2),
      last("b", "1"),
    ];
    const verdict = verdictOf(history);
    expect(verdict.lost).toEqual([]);
    expect(verdict.badHistory.map(({ key }) => key)).toEqual(["b", "b"]);
  });
});

it.each([
  [[10, 20, 500, 510], 100, 550, 480],
  [[10, 20, 500, 510], 505, 2000, 1490],
  [[10, 20, 500, 510], 0, 15, 10],
  [[], 100, 400, 400],
])("the longest time without a write in %j from %i to %i is %i", (times, from, to, gap) => {
  expect(longestGap(times, from, to)).toBe(gap);
});

it("percentiles use the nearest-rank method", () => {
  const values = Array.from({ length: 20 }, (_, n) => n + 1);
  expect([percentile(values, 0.5), percentile(values, 0.99), percentile([], 0.5)]).toEqual([10, 20, 0]);
});

it("a partition counts as not enforced only if writes continue for long and without a gap", () => {
  const writes = (from: number, to: number) => Array.from({ length: (to - from) / 100 }, (_, n) => from + n * 100);
  expect(writesContinue(writes(0, 31_000), 1000, 31_000)).toBe(true);
  // It is too early to tell; writes have stopped; or another member led for a while.
  expect(writesContinue(writes(0, 11_000), 1000, 11_000)).toBe(false);
  expect(writesContinue(writes(0, 5000), 1000, 31_000)).toBe(false);
  expect(writesContinue([...writes(0, 5000), ...writes(20_000, 31_000)], 1000, 31_000)).toBe(false);
});
