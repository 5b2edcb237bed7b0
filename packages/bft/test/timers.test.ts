import { expect, it, onTestFinished, vi } from "vitest";
import { Timers } from "../src/driver/timers.ts";
import type { Settings } from "../src/options.ts";

it("an idle node can be woken after the timer of an earlier, skipped pause has fired", () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const ended: number[] = [];
  const settings = { timing: { idleMs: 2 ** 31 - 1 }, application: { isIdle: () => true } } as Settings;
  const timers = new Timers(settings, ({ height }) => ended.push(height));
  // Height 7 is decided before its timer fires. All have signed it, so the next pause takes no time.
  timers.begin({ height: 7, round: -1, step: "pause" }, 1000);
  timers.begin({ height: 8, round: -1, step: "pause" }, 0);
  vi.advanceTimersByTime(1000);
  expect(ended).toEqual([]);

  timers.wake();
  expect(ended).toContain(8);
  expect(vi.getTimerCount()).toBe(0);
});
