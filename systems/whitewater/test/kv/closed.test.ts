import { expect, it, onTestFinished, vi } from "vitest";
import { setClosed as closeByRoute } from "../../src/http/closed-route.ts";
import { encodeCommand } from "../../src/store/commands.ts";
import { createStore } from "../../src/store/store.ts";
import { localKv } from "./local-raft.ts";

const setClosed = (raft, reason?) => raft.propose(encodeCommand("setClosed", { reason }));
const closed = { code: "store-closed", message: expect.stringContaining("moved") };

it("a closed store expires and compacts nothing, and gives leases their full time when it opens", async () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const { kv, raft, store, proposed } = localKv({ keptHistoryMs: 60_000, nowMs: () => Date.now() });
  await kv.leaseGrant({ id: 7n, ttl: 10 });
  await kv.put({ key: "a", lease: 7n });
  await vi.advanceTimersByTimeAsync(8000);
  await setClosed(raft, "moved");
  await vi.advanceTimersByTimeAsync(180_000);
  expect(proposed).toHaveLength(3);
  await setClosed(raft);
  await vi.advanceTimersByTimeAsync(9000);
  expect(store.liveKeys).toBe(1);
  expect(store.compactRevision).toBe(2);
  await vi.advanceTimersByTimeAsync(1500);
  expect(store.liveKeys).toBe(0);
});

it("a member that has not heard of the closing acknowledges neither a write nor a read", async () => {
  for (const [step, call] of [
    ["propose", (kv) => kv.put({ key: "a" })],
    ["readBarrier", (kv) => kv.range({ key: "a" })],
  ] as const) {
    const { kv, raft, store } = localKv();
    const log = { ...raft };
    raft[step] = (command) => setClosed(log, "moved").then(() => log[step](command));
    await expect(call(kv)).rejects.toMatchObject(closed);
    expect(store.revision).toBe(1);
  }
});

it("a snapshot keeps the store closed and ends its watches, and a backup does not", async () => {
  const { raft, store } = localKv();
  await setClosed(raft, "moved");
  const lagging = localKv();
  const refused = vi.fn();
  lagging.kv.watch({ key: "a" }, { refused });
  await lagging.store.restore(1, store.snapshot().chunks);
  expect(refused.mock.calls).toMatchObject([[closed]]);
  const restored = createStore();
  await restored.restore(1, store.backup());
  expect(restored.closedReason).toBeUndefined();
});

it("a member of an earlier version prevents the closing, and one that is down does not", async () => {
  const { raft, store } = localKv();
  const status = { ...raft.status(), members: [{ id: "b", name: "w-1" }] };
  const body = async () => Buffer.from(JSON.stringify({ cluster: status.clusterId, reason: "moved" }));
  const close = (request) => closeByRoute({ store, raft: { ...raft, status: () => status, request } }, { body });
  await expect(close(async () => new Uint8Array())).rejects.toThrow("w-1: an earlier version");
  expect(store.closedReason).toBeUndefined();
  await close(() => Promise.reject(new Error("down")));
  expect(store.closedReason).toBe("moved");
});
