import { afterEach, beforeEach, expect, it, vi } from "vitest";
import { withLagEvents } from "../../src/rpc/events/lag.ts";

beforeEach(() => {
  vi.useFakeTimers();
});
afterEach(() => {
  vi.useRealTimers();
});

it("subscribers get repeated lag events while the node is behind, until they unsubscribe", () => {
  let lag: string | undefined;
  const events: string[] = [];
  const subscribe = withLagEvents(
    () => () => events.push("end"),
    () => lag,
  );
  const unsubscribe = subscribe(({ type }) => events.push(type));
  vi.advanceTimersByTime(60_000);
  expect(events).toEqual([]);
  lag = "others are 9 blocks ahead";
  vi.advanceTimersByTime(10_000);
  lag = undefined;
  vi.advanceTimersByTime(10_000);
  expect(events).toEqual(["behind", "behind"]);
  lag = "again";
  unsubscribe();
  vi.advanceTimersByTime(10_000);
  expect(events).toEqual(["behind", "behind", "end"]);
});
