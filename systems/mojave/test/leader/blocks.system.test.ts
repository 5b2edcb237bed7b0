import { expect, it } from "vitest";
import { dueAfter } from "../../src/sequencer/block-producer.ts";

/** Returns when each block begins, if the thread is busy for so many milliseconds each time. */
function beginnings(delays: readonly number[]): readonly number[] {
  let due = 0;
  return delays.map((delay) => {
    const begun = due + delay;
    due = dueAfter(due, begun, 1000);
    return begun;
  });
}

it("blocks keep their interval despite small delays", () => {
  expect(beginnings([0, 3, 50, 7, 0])).toEqual([0, 1003, 2050, 3007, 4000]);
});

it("late blocks do not come in a burst", () => {
  const begun = beginnings([0, 3700, 0, 150, 900, 0, 0]);
  const gaps = begun.slice(1).map((at, i) => at - (begun[i] as number));
  expect(Math.min(...gaps)).toBeGreaterThanOrEqual(900);
  expect(begun.at(-1)).toBe(4700 + 1000 + 1150 + 1900 + 2000);
});
