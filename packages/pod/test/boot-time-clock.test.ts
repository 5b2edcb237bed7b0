import { expect, test } from "vitest";
import { bootTimeClock } from "../src/boot-time-clock.ts";
import { LiveTerm } from "../src/election/term.ts";
import { manualClock } from "./manual-clock.ts";

/** A machine whose monotonic clock is `awake` and whose uptime is shown in steps of 10 ms. */
function machine() {
  const state = { awake: 5_000, asleep: 700, wall: 1_700_000_000_000, looks: 0 };
  const now = bootTimeClock({
    monotonicMs: () => state.awake,
    wallMs: () => state.wall + state.awake,
    uptimeMs: () => {
      state.looks++;
      return Math.floor((state.awake + state.asleep) / 10) * 10;
    },
  });
  const suspend = (ms: number): void => {
    state.asleep += ms;
    state.wall += ms;
  };
  return { state, now, suspend };
}

test("the boot-time clock includes the time for which the machine was suspended", () => {
  const { state, now, suspend } = machine();
  const before = now();
  suspend(60_000);
  state.awake += 3;
  expect(Math.abs(now() - before - 60_003)).toBeLessThanOrEqual(10);
  suspend(2_000);
  expect(Math.abs(now() - before - 62_003)).toBeLessThanOrEqual(10);
});

test("the boot-time clock ignores wall-clock changes and drift, and is cheap to read", () => {
  const { state, now } = machine();
  const before = now();
  for (const change of [3_600_000, -7_200_000, 60, -60]) {
    state.wall += change;
    expect(now()).toBe(before);
  }
  const { looks } = state;
  for (let i = 0; i < 1000; i++) {
    state.awake += 1;
    state.wall += i % 2;
    now();
  }
  expect(state.looks - looks).toBeLessThan(40);
});

test("a term is expired at the first check after the machine was suspended", () => {
  const { now, suspend } = machine();
  const term = new LiveTerm(4, now() + 10_000, { ...manualClock(), now }, () => undefined);
  expect(term.isValid()).toBe(true);
  suspend(10_100);
  expect(term.isValid()).toBe(false);
});
