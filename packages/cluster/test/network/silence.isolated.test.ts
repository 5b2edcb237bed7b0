/** Tests when a silent connection gives up, and how much it keeps. Faults of real connections: ../faults/pods.system.test.ts. */
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { Silence } from "../../src/network/preload/silence.ts";

beforeEach(() => void vi.useFakeTimers({ toFake: ["setInterval", "clearInterval", "performance"] }));
afterEach(() => void vi.useRealTimers());

function silent(keepAliveDelayMs?: number) {
  const done: string[] = [];
  const handle = { hasRef: () => true, readStop: () => 0, close: () => done.push("close") };
  const owner = { _handle: handle, destroyed: false, destroy: ({ code }) => done.push(code) };
  Object.assign(handle, { [Symbol("owner_symbol")]: owner });
  const silence = new Silence(handle as never, { keepAliveDelayMs: () => keepAliveDelayMs, onOver() {} });
  silence.begin();
  return { silence, done };
}

const nothing = () => {};

test.each([
  ["keep-alive", 5000, nothing, 15_000, "ETIMEDOUT"],
  ["unsent data", 5000, (silence) => silence.write(Buffer.from("x"), nothing, nothing), 925_000, "ETIMEDOUT"],
  ["a close to tell", undefined, (silence) => silence.closeLater("close"), 120_000, "close"],
])("a partitioned connection with %s times out", (_, keepAliveDelayMs, use, afterMs, how) => {
  const { silence, done } = silent(keepAliveDelayMs);
  use(silence);
  vi.advanceTimersByTime(afterMs - 1);
  expect(done).toEqual([]);
  vi.advanceTimersByTime(1);
  expect(done).toEqual([how]);
});

test("a partitioned idle connection without keep-alive waits forever", () => {
  const { done } = silent();
  vi.advanceTimersByTime(3_600_000);
  expect(done).toEqual([]);
});

test("during a partition, a write beyond the send buffer completes only after it heals", () => {
  const { silence, done } = silent();
  const send = (bytes: Buffer, sent: () => void) => {
    done.push(`sent ${bytes.length}`);
    sent();
  };
  for (const name of ["first", "second"]) silence.write(Buffer.alloc(600_000), send, () => done.push(name));
  expect(done).toEqual(["first"]);
  silence.end();
  expect(done).toEqual(["first", "sent 1200000", "second"]);
});
