import { expect, it, onTestFinished, vi } from "vitest";
import { Miner } from "../../src/dev/miner.ts";

it("interval mining goes on after errors, and reports the first of each series", () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  let attempts = 0;
  const errors: string[] = [];
  const mineOne = () => {
    if (++attempts !== 3) throw new RangeError(`attempt ${attempts}`);
  };
  const driver = { mineOne, mineWaiting: () => {}, onError: ({ message }) => errors.push(message) };
  new Miner(driver, { isAutomatic: false, intervalMs: 1_000 }).start();
  vi.advanceTimersByTime(5_000);
  expect(errors).toEqual(["attempt 1", "attempt 4"]);
});
