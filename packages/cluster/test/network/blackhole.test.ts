/** Tests when a silent connection gives up, and how much it keeps. Faults of real connections: ../faults/pods.slow.test.ts. */
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { Blackhole } from "../../src/network/preload/blackhole.ts";

beforeEach(() => void vi.useFakeTimers({ toFake: ["setInterval", "clearInterval", "performance"] }));
afterEach(() => void vi.useRealTimers());

function blackholed(keepAliveDelayMs?: number) {
  const done: string[] = [];
  const handle = { hasRef: () => true, readStop: () => 0, close: () => done.push("close") };
  const owner = { _handle: handle, destroyed: false, destroy: ({ code }) => done.push(code) };
  Object.assign(handle, { [Symbol("owner_symbol")]: owner });
  const blackhole = new Blackhole(handle as never, { keepAliveDelayMs: () => keepAliveDelayMs, onOver() {} });
  blackhole.begin();
  return { blackhole, done };
}

const nothing = () => {};

test.each([
  ["keep-alive", 5000, nothing, 15_000, "ETIMEDOUT"],
  ["unsent data", 5000, (blackhole) => blackhole.write(Buffer.from("x"), nothing, nothing), 925_000, "ETIMEDOUT"],
  ["a pending close", undefined, (blackhole) => blackhole.closeLater("close"), 120_000, "close"],
])("a partitioned connection with %s times out", (_, keepAliveDelayMs, use, afterMs, how) => {
  const { blackhole, done } = blackholed(keepAliveDelayMs);
  use(blackhole);
  vi.advanceTimersByTime(afterMs - 1);
  expect(done).toEqual([]);
  vi.advanceTimersByTime(1);
  expect(done).toEqual([how]);
});

test("a partitioned idle connection without keep-alive waits forever", () => {
  const { done } = blackholed();
  vi.advanceTimersByTime(3_600_000);
  expect(done).toEqual([]);
});

test("during a partition, a write beyond the send buffer completes only after it heals", () => {
  const { blackhole, done } = blackholed();
  const send = (bytes: Buffer, sent: () => void) => {
    done.push(`sent ${bytes.length}`);
    sent();
  };
  for (const name of ["first", "second"]) blackhole.write(Buffer.alloc(600_000), send, () => done.push(name));
  expect(done).toEqual(["first"]);
  blackhole.end();
  expect(done).toEqual(["first", "sent 1200000", "second"]);
});
