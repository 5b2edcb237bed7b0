import { readerStats } from "@coracle/base/readers";
import { expect, it, vi } from "vitest";
import { resolveSettings } from "../src/driver/settings.ts";
import { SnapshotExchange } from "../src/driver/snapshots.ts";

it("a snapshot for a replica that is gone before the first chunk is released, and so is the log", async () => {
  const [close, unpin] = [vi.fn(async () => ({ done: true })), vi.fn()];
  const chunks = { [Symbol.asyncIterator]: () => ({ next: vi.fn(), return: close }) };
  const stateMachine = { snapshot: async () => ({ at: { epoch: 1, index: 1 }, chunks }) };
  const settings = resolveSettings({ mode: "sync", arbiter: {}, stateMachine } as never);
  const exchange = new SnapshotExchange(settings, { sizeBytes: 0 } as never, { pin: () => unpin } as never);
  const endpoint = { stream: () => Promise.reject(new RangeError("there is no connection")) };
  expect(await exchange.send(endpoint as never, "b", 1)).toBe(false);
  expect([close.mock.calls.length, unpin.mock.calls.length, readerStats().open]).toEqual([1, 1, 0]);
});
