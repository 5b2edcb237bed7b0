/** The drawing of a drill on its time axis. */
import { expect, it } from "vitest";
import { geometryOf, labelsOf } from "../../pages/src/axis-model.ts";
import { duration, fillTemplate, timeLeft } from "../../pages/src/format.ts";

const size = { width: 1_000, height: 200, left: 0, top: 100, bottom: 0 };
/** Twenty seconds fill the width, so a second is 50 pixels wide. */
const second = (counts) => Array.from({ length: 10 }, () => counts);
const seconds = (count, counts = [5, 10, 0]) => Array.from({ length: count }, (_, n) => [String(n), second(counts)]);

it("the drill chart places a fault and the events after it at their times", () => {
  const fault = { fault: "kill", target: "a-0", atMs: 10_000, detectedMs: 20, electedMs: 1_000, firstWriteMs: 1_200 };
  const { marks, pauses } = geometryOf(seconds(20), [fault], size);
  expect(marks).toEqual([
    { line: 0, x: 500, label: "kill a-0" },
    { line: 1, x: 501 },
    { line: 2, x: 550 },
    { line: 3, x: 560 },
  ]);
  expect(pauses).toEqual([{ x: 500, width: 60 }]);
});

it("the drill chart labels every one of several close faults, also at its edges", () => {
  const marks = [10, 30, 50, 500, 520, 990].map((x) => ({ line: 0, x, label: "kill a-0" }));
  expect(labelsOf(marks, size).map(({ markX, row, anchor }) => `${markX} ${row} ${anchor}`)).toEqual([
    "10 1 start",
    "30 2 start",
    "50 0 start",
    "500 0 end",
    "520 0 start",
    "990 0 end",
  ]);
});

it("the drill chart stretches a short drill to its full width once that has finished", () => {
  const fault = { fault: "kill", target: "a-0", atMs: 2_000 };
  const xOf = (isFinished) => geometryOf(seconds(4), [fault], size, isFinished).marks[0]?.x;
  expect([xOf(false), xOf(true)]).toEqual([100, 500]);
});

it("the drill chart leaves out events that have not happened yet", () => {
  const { marks, pauses } = geometryOf(seconds(3), [{ fault: "kill", target: "a-0", atMs: 1_000 }], size);
  expect([marks.length, pauses.length]).toEqual([1, 0]);
});

it("the drill chart scales rates to a round number, and shows where operations failed", () => {
  const { rates, failures } = geometryOf([...seconds(1), ["1", second([0, 0, 4])]], [], size);
  expect(rates).toEqual([
    { at: 150, label: "100/s" },
    { at: 100, label: "200/s" },
  ]);
  expect(failures[0]).toEqual({ x: 50, width: 5 });
  expect(failures).toHaveLength(10);
});

it("the drill chart draws an hour with at most one point per pixel, from the oldest known second", () => {
  const { writes, times } = geometryOf(seconds(3_600), [], size);
  expect(writes.split(" ").length).toBeLessThanOrEqual(size.width);
  expect(times.map(({ label }) => label).slice(0, 3)).toEqual(["0 s", "5:00", "10:00"]);
  expect(geometryOf([["60", second([1, 1, 0])]], [], size).times[0]).toEqual({ at: 0, label: "60 s" });
});

it("the drill chart is empty before the first operation", () => {
  expect(geometryOf([], [], size)).toMatchObject({ writes: "", reads: "", failures: [], marks: [] });
});

it("the dashboard formats durations and commands", () => {
  expect([undefined, 21.4, 951, 1_234, 61_000].map(duration)).toEqual(["–", "21 ms", "951 ms", "1.23 s", "61.0 s"]);
  expect([timeLeft(30_000, 1), timeLeft(0, 5), timeLeft(600_000, 0)]).toEqual(["30 s left", "0 s left", "10 min left"]);
  expect(fillTemplate("add {pod} {other} --for {seconds}", { pod: "a-0", seconds: "5" })).toBe(
    "add a-0 {other} --for 5",
  );
});
