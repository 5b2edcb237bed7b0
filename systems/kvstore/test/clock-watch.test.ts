import { afterEach, beforeEach, expect, it, vi } from "vitest";
import { watchClock } from "../src/node/clock-watch.ts";

const DAY_MS = 86_400_000;

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

const CONFIRMED = { isConfirmed: true, witnesses: 2 };
const ALONE = { isConfirmed: false, witnesses: 0 };

it.each([
  ["is set back if other members confirm the clock", { ...CONFIRMED, aheadAtStartMs: DAY_MS }, 1, []],
  ["is set back if a lone server's clock has jumped and returned", { ...ALONE, jumpMs: DAY_MS }, 1, []],
  ["stays if it is only as far ahead as clocks differ", { ...CONFIRMED, jumpMs: 2000 }, 0, []],
  ["stays on a replica", { ...CONFIRMED, jumpMs: DAY_MS, canWrite: false }, 0, []],
  ["stays if two members disagree", { ...ALONE, witnesses: 1, jumpMs: DAY_MS }, 0, ["CLOCK RESET"]],
  ["stays if a lone server starts behind it", { ...ALONE, aheadAtStartMs: DAY_MS }, 0, ["CLOCK RESET"]],
  ["stays if a lone server's clock falls behind", { ...ALONE, stepMs: -DAY_MS }, 0, ["CLOCK RESET"]],
  ["stays if only this member's clock is wrong", { ...CONFIRMED, offsetMs: DAY_MS }, 0, ["this member's clock"]],
])("the store's time %s", async (_, given, rewinds, warnings) => {
  const { aheadAtStartMs = 0, jumpMs = 0, stepMs = 0, offsetMs = 0, canWrite = true, ...status } = given;
  const time = () => ({ ...status, nowMs: Date.now() - offsetMs });
  let storeTimeMs = time().nowMs + aheadAtStartMs;
  const rewind = vi.fn(async () => {
    storeTimeMs = time().nowMs;
    return 0;
  });
  const warn = vi.fn();
  const stop = watchClock({ time, storeTimeMs: () => storeTimeMs, canWrite: () => canWrite, rewind }, { warn });
  storeTimeMs += jumpMs;
  vi.setSystemTime(Date.now() + stepMs);
  await vi.advanceTimersByTimeAsync(5000);
  stop();
  expect(rewind).toHaveBeenCalledTimes(rewinds);
  expect(warn.mock.calls.map(([message]) => message)).toEqual(warnings.map((text) => expect.stringContaining(text)));
});
