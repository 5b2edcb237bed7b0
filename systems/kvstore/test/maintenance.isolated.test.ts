import { silentLogger } from "@coracle/pod";
import { afterEach, beforeEach, expect, it, vi } from "vitest";
import { reapExpired } from "../src/node/maintenance.ts";
import { runEvery, runWithin } from "../src/shared-timers.ts";

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

it("checks with the same delay share one timer, which ends with the last of them", () => {
  const ran: string[] = [];
  const stop = runEvery(1000, () => ran.push("every"));
  vi.advanceTimersByTime(400);
  const cancelLate = runWithin(1000, () => ran.push("once"));
  runWithin(1000, () => ran.push("cancelled"))();
  expect(vi.getTimerCount()).toBe(1);
  vi.advanceTimersByTime(600);
  cancelLate();
  vi.advanceTimersByTime(1000);
  expect(ran).toEqual(["every", "once", "every"]);
  stop();
  expect(vi.getTimerCount()).toBe(0);
});

it("expired keys are deleted in back-to-back batches, and the store is not accessed after stop", async () => {
  let [isClosed, removals] = [false, 0];
  let finish = () => {};
  const nextReap = () => (isClosed ? expect.fail("the store is closed") : 0);
  const propose = () => {
    removals++;
    return new Promise<void>((resolve) => {
      finish = resolve;
    });
  };
  const log = { propose, status: () => ({ role: "primary" }) };
  const stop = reapExpired(
    { clockMs: Date.now, nextReap, fill: 0, maxOperations: Number.POSITIVE_INFINITY },
    log,
    silentLogger,
    () => false,
  );
  await vi.advanceTimersByTimeAsync(5000);
  expect(removals).toBe(1);
  finish();
  await vi.advanceTimersByTimeAsync(1);
  expect(removals).toBe(2);
  stop();
  isClosed = true;
  finish();
  await vi.advanceTimersByTimeAsync(5000);
  expect(removals).toBe(2);
});

it("expired keys are not deleted while the store's write buffer is full", async () => {
  const store = { clockMs: Date.now, nextReap: () => 0, fill: 1, maxOperations: Number.POSITIVE_INFINITY };
  const propose = vi.fn(async () => {
    store.fill = 1;
  });
  const stop = reapExpired(store, { propose, status: () => ({ role: "primary" }) }, silentLogger, () => false);
  await vi.advanceTimersByTimeAsync(2000);
  expect(propose).toHaveBeenCalledTimes(0);
  store.fill = 0.9;
  await vi.advanceTimersByTimeAsync(2000);
  expect(propose).toHaveBeenCalledTimes(1);
  stop();
});
