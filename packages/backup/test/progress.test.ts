import { afterEach, beforeEach, expect, it, vi } from "vitest";
import { Progress } from "../src/progress.ts";

const MIB = 2 ** 20;

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

it("reports each step's number, share and rate, until the work has ended", async () => {
  const lines: string[] = [];
  const wait = () => vi.advanceTimersByTimeAsync(2000);
  const progress = new Progress(["checking", "sending", "comparing"]);
  const work = async () => {
    await wait();
    progress.begin("sending", { total: 8 * MIB });
    progress.add(2 * MIB);
    await wait();
    progress.begin("waiting for a primary");
    await wait();
    progress.begin("sending", { total: 8 * MIB, done: 2 * MIB });
    progress.add(4 * MIB);
    await wait();
    progress.begin("comparing", { total: 10, unit: "keys" });
    progress.set(12);
    await wait();
  };
  await progress.reportDuring((line) => lines.push(line), work);
  await wait();
  expect(lines).toEqual([
    "step 1 of 3, checking",
    "step 2 of 3, sending: 25 % of 8.0 MiB, 1.0 MiB/s",
    "waiting for a primary",
    "step 2 of 3, sending: 75 % of 8.0 MiB, 2.0 MiB/s",
    "step 3 of 3, comparing: 100 % of 10 keys, 6 keys/s",
  ]);
});
