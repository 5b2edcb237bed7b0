/** Which time a node uses when the wall clock leaps. */
import { beforeEach, describe, expect, it } from "vitest";
import { steadyClock } from "../../src/node/steady-clock.ts";

const HOUR = 3_600_000;
const MINUTE = 60_000;
const START = 1_700_000_000_000;

let wall: number;
let monotonic: number;
const pass = (ms: number): void => {
  wall += ms;
  monotonic += ms;
};
const clock = { now: () => monotonic, wallMs: () => wall, after: () => () => undefined };
beforeEach(() => {
  [wall, monotonic] = [START, 5];
});

describe("the clock that filters forward jumps (steadyClock)", () => {
  it("ignores a temporary jump of the wall clock by an hour", () => {
    const steady = steadyClock(clock);
    wall += HOUR;
    pass(10_000);
    expect(steady.wallMs()).toBe(START + 10_000);
    wall -= HOUR;
    pass(10_000);
    expect(steady.wallMs()).toBe(START + 20_000);
  });

  it("follows small corrections and backward jumps", () => {
    const steady = steadyClock(clock);
    wall += MINUTE;
    expect(steady.wallMs()).toBe(START + MINUTE);
    wall -= HOUR;
    expect(steady.wallMs()).toBe(START + MINUTE - HOUR);
    // The leap back is treated like any other.
    wall += HOUR;
    expect(steady.wallMs()).toBe(START + MINUTE - HOUR);
  });

  it("accepts a forward jump only if a block's timestamp confirms it within the tolerance", () => {
    const steady = steadyClock(clock);
    wall += HOUR;
    expect(steady.confirm(START + HOUR + 3 * MINUTE, 2 * MINUTE)).toBe(false);
    expect(steady.wallMs()).toBe(START);
    expect(steady.confirm(START + HOUR, 2 * MINUTE)).toBe(true);
    expect(steady.wallMs()).toBe(START + HOUR);
    expect(steady.confirm(START + 2 * HOUR, 2 * MINUTE)).toBe(false);
  });

  it("accepts a forward jump that has lasted 15 minutes", () => {
    const steady = steadyClock(clock);
    wall += HOUR;
    steady.wallMs();
    pass(15 * MINUTE - 1);
    expect(steady.wallMs()).toBe(START + 15 * MINUTE - 1);
    pass(1);
    expect(steady.wallMs()).toBe(START + HOUR + 15 * MINUTE);
  });
});
