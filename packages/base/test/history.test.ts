import * as fc from "fast-check";
import { expect, it } from "vitest";
import { beginHistory, isLineage, type Lineage, MAX_HISTORIES, relate, supersedes } from "../src/history.ts";

const FIRST: Lineage = { store: "s", histories: [] };
const fork = (parent: Lineage, id: string, after: number, origin = "start") =>
  beginHistory(parent, { id, after, origin });
const at = (lineage: Lineage, index: number) => ({ ...lineage, index });
const [A, B] = [fork(FIRST, "a", 10), fork(FIRST, "b", 12)];

it.each([
  ["equal copies", at(A, 30), at(A, 30), "same", 30],
  ["a member that lags", at(A, 20), at(A, 30), "ancestor", 20],
  ["a snapshot from before the fork", at(FIRST, 10), at(A, 30), "ancestor", 10],
  ["a log that has only heard of its history", at(A, 8), at(B, 30), "ancestor", 8],
  ["a child", at(A, 30), at(FIRST, 9), "descendant", 9],
  ["a parent that went on", at(FIRST, 30), at(A, 30), "diverged", 10],
  ["siblings with equal counters", at(B, 30), at(A, 30), "diverged", 10],
  ["another store", at({ store: "t", histories: [] }, 5), at(FIRST, 5), "unrelated", 0],
])("relates %s", (_, mine, theirs, kind, sharedIndex) => {
  expect(relate(mine, theirs)).toEqual({ kind, sharedIndex });
});

it("what came before an upgrade is unknown, and so may be shared", () => {
  const upgraded = at(fork(FIRST, "u", 20, "upgrade"), 40);
  expect(relate(at(A, 20), upgraded).kind).toBe("ancestor");
  expect(relate(at(A, 21), upgraded)).toEqual({ kind: "diverged", sharedIndex: 20 });
});

it("agrees with the entries of logs that fork at random, and never shares too little once it forgets", async () => {
  const step = fc.record({ from: fc.nat(), keeps: fc.nat(), writes: fc.nat(4), isLast: fc.boolean() });
  const logsOf = (steps) => {
    const logs = [{ lineage: FIRST, entries: ["s", "s", "s"] }];
    for (const [n, { from, keeps, writes, isLast }] of steps.entries()) {
      const parent = isLast || n % 8 > 0 ? logs[n] : logs[from % logs.length];
      const kept = parent.entries.slice(0, parent.entries.length - (keeps % 3));
      logs.push({ lineage: fork(parent.lineage, `h${n}`, kept.length), entries: [...kept, ...Array(writes).fill(n)] });
    }
    return logs;
  };
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 80, size: "max" }), fc.nat(), fc.nat(), (steps, i, j) => {
      const logs = logsOf(steps);
      const [a, b] = [logs[i % logs.length], logs[j % logs.length]];
      const shared = [...a.entries, "end"].findIndex((entry, index) => entry !== b.entries[index]);
      const { sharedIndex } = relate(at(a.lineage, a.entries.length), at(b.lineage, b.entries.length));
      if (steps.length <= MAX_HISTORIES) expect(sharedIndex).toBe(shared);
      else expect(sharedIndex).toBeGreaterThanOrEqual(shared);
    }),
  );
});

it("only a history that alone has accepted a loss supersedes another", () => {
  const accepted = fork(FIRST, "x", 10, "accepted-loss");
  const later = fork(accepted, "y", 20);
  expect([supersedes(later, B), supersedes(B, later), supersedes(later, accepted)]).toEqual([true, false, false]);
  expect(supersedes(later, fork(FIRST, "z", 10, "accepted-loss"))).toBe(false);
});

it("takes nothing malformed for a lineage", () => {
  expect(isLineage(JSON.parse(JSON.stringify(fork(A, "c", 11))))).toBe(true);
  const histories = [undefined, {}, [null], [{ id: "a", origin: "start" }], [{ id: 1, after: 1, origin: "start" }]];
  for (const each of histories) expect(isLineage({ store: "s", histories: each })).toBe(false);
});
