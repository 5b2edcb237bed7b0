import { afterEach, expect, it, vi } from "vitest";
import { operation } from "../src/store/apply/operations.ts";
import { encodeEntry } from "../src/store/encoding/entry.ts";
import { openStore } from "../src/store/store.ts";
import { tempDir } from "./support/fixtures.ts";

afterEach(() => void vi.useRealTimers());

it.each([
  { who: "a member that replays old entries waits", ageMs: 60_000, waits: true },
  { who: "a replica that keeps up does not wait", ageMs: 0, waits: false },
])("$who for a slow write of its data file", async ({ ageMs, waits }) => {
  const store = await openStore({ dir: tempDir() });
  store.apply([{ epoch: 1, index: 1, command: encodeEntry(Date.now() - ageMs, [operation("increment", "n", "1")]) }]);
  vi.useFakeTimers({ toFake: ["performance"] });
  const written = store.flush();
  expect(store.backpressure?.()).toBeUndefined();

  vi.advanceTimersByTime(2000);
  const pause = store.backpressure?.();
  expect(pause !== undefined).toBe(waits);
  await Promise.all([written, pause]);
  expect(store.backpressure?.()).toBeUndefined();
  await store.close();
});
