/** Output that clients have not read takes bounded memory. */
import { afterEach, beforeEach, expect, it, vi } from "vitest";
import { OutputBudget } from "../src/server/output-budget.ts";

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

const MB = 1_000_000;

function behind(outputBudget: OutputBudget, outputBytes: number) {
  const receiver = { outputBytes, destroy: vi.fn() };
  outputBudget.update(receiver);
  return receiver;
}

it("over the output limit, reads wait until a slow client has read its reply, and nobody is dropped", async () => {
  const outputBudget = new OutputBudget(10 * MB, () => expect.fail("dropped"));
  const reader = behind(outputBudget, 15 * MB);
  const woken = vi.fn();
  for (let i = 0; i < 2; i++) void outputBudget.waitForSpace().then(woken);
  await vi.advanceTimersByTimeAsync(4000);
  expect(woken).not.toHaveBeenCalled();
  reader.outputBytes = 0;
  outputBudget.update(reader);
  await vi.advanceTimersByTimeAsync(60_000);
  expect(woken).toHaveBeenCalledTimes(2);
});

it("stalled clients are disconnected only while their memory is needed", async () => {
  const outputBudget = new OutputBudget(10 * MB, () => {});
  const first = behind(outputBudget, 6 * MB);
  await vi.advanceTimersByTimeAsync(60_000);
  expect(first.destroy).not.toHaveBeenCalled();
  const second = behind(outputBudget, 6 * MB);
  await vi.advanceTimersByTimeAsync(60_000);
  expect([first, second].map(({ destroy }) => destroy.mock.calls.length)).toEqual([1, 0]);
  expect(outputBudget.isFull).toBe(false);
});

it("at twice the output limit, the clients that have been stalled longest are disconnected at once", () => {
  const outputBudget = new OutputBudget(10 * MB, () => {});
  const all = Array.from({ length: 5 }, () => behind(outputBudget, 6 * MB));
  expect(all.map(({ destroy }) => destroy.mock.calls.length)).toEqual([1, 1, 0, 0, 0]);
});
