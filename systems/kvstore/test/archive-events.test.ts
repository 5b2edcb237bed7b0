import { expect, it } from "vitest";
import { EventFinder, isWrite } from "../src/archive/events.ts";
import { PROBE_KEY } from "../src/server/restore-gate.ts";
import { operation } from "../src/store/apply/operations.ts";
import { restoreOperation } from "../src/store/apply/staged-restore.ts";
import { encodeEntry, inDatabase, type Operation } from "../src/store/encoding/entry.ts";

const entryAt = (second: number, ...operations: Operation[]) => {
  const timeMs = second * 1000;
  return { epoch: 1, index: second, timeMs, data: encodeEntry(timeMs, operations) };
};

/** The seconds at which bursts begin, if so many keys are deleted in each. */
function burstsIn(keysPerSecond: readonly number[]): number[] {
  const finder = new EventFinder();
  const entries = keysPerSecond.map((keys, second) => entryAt(second, operation("remove", ...Array(keys).fill("k"))));
  return entries.flatMap((entry) => finder.find([entry])).map(({ index }) => index);
}

it("names the entry at which a burst of deletions began, also among usual ones", () => {
  expect(burstsIn([0, 0, 400, 400, 400, 400])).toEqual([2]);
  expect(burstsIn([...Array(30).fill(20), 600, 600, 20])).toEqual([30]);
});

it("reports steady deletions only when they begin, and few deletions never", () => {
  expect(burstsIn(Array(100).fill(500))).toEqual([0]);
  expect(burstsIn(Array(100).fill(90))).toEqual([]);
});

it("counts a write behind housekeeping in the same entry, and not housekeeping alone", () => {
  const housekeeping = [operation("reap", "100"), operation("slots", "{}", "x".repeat(300))];
  expect(isWrite(entryAt(1, ...housekeeping))).toBe(false);
  expect(isWrite(entryAt(1, ...housekeeping, inDatabase(operation("put", "k", "v"), 3)))).toBe(true);
});

it("counts a restore as a write only once it finishes", () => {
  const steps = [
    operation("remove", PROBE_KEY),
    restoreOperation("begin", "id"),
    restoreOperation("add", "id", ["0", "k", "v"]),
    restoreOperation("drop", "id"),
  ];
  expect(steps.filter((step) => isWrite(entryAt(1, step)))).toEqual([]);
  expect(isWrite(entryAt(1, restoreOperation("finish", "id", ["1"])))).toBe(true);
  expect(isWrite(entryAt(1, operation("remove", "k")))).toBe(true);
  expect(isWrite(entryAt(1, operation("remove", PROBE_KEY, "k")))).toBe(true);
});
