/** Writes are refused before memory runs out, whatever the quota. */
import { eventually } from "@coracle/testing";
import { describe, expect, it } from "vitest";
import type { KvOptions } from "../../src/kv/kv.ts";
import { type MemoryLimits, memoryLimits } from "../../src/kv/memory.ts";
import type { Kv } from "../../src/kv/types.ts";
import { rangeRequest } from "../../src/proto/kv.ts";
import { encodeCommand } from "../../src/store/commands.ts";
import { createStore } from "../../src/store/store.ts";
import { localKv, localRaft } from "./local-raft.ts";

const MIB = 1024 * 1024;
const manifests = memoryLimits({ heapBytes: 1024 * MIB, totalBytes: 2048 * MIB });
const divided = ({ heapBytes, totalBytes }: MemoryLimits["store"]) => ({
  heapBytes: heapBytes / 500,
  totalBytes: totalBytes / 500,
});
const memory = { ...manifests, store: divided(manifests.store), peak: divided(manifests.peak) };
const everything = { key: "\0", rangeEnd: "\0" };
const keyAt = (at: number): string => `k${String(at).padStart(6, "0")}`;

function open(options: Partial<KvOptions> = {}) {
  const reasons: string[] = [];
  const local = localKv({ memory, quotaBytes: 0, onFull: (reason) => reasons.push(reason), ...options });
  /** Writes as another member would, without asking this one. */
  const fill = async (count: number, lease = 0n): Promise<void> => {
    for (let at = 0; at < count; at++) await local.raft.propose(encodeCommand("put", { key: keyAt(at), lease }));
  };
  return { ...local, reasons, fill };
}

describe.each<[string, (kv: Kv, at: number) => Promise<unknown>]>([
  ["small keys", (kv, at) => kv.put({ key: keyAt(at) })],
  ["history", (kv) => kv.put({ key: "a" })],
  ["large values", (kv, at) => kv.put({ key: keyAt(at), value: Buffer.alloc(100_000) })],
  [
    "transactions",
    (kv, at) => kv.txn({ success: [{ requestTxn: { success: [{ requestPut: { key: keyAt(at) } }] } }] }),
  ],
  [
    "copies of a value",
    (kv, at) => kv.put(at === 0 ? { key: "a", value: Buffer.alloc(100_000) } : { key: "a", ignoreValue: true }),
  ],
  ["leases", (kv) => kv.leaseGrant({ ttl: 100 })],
])("a store that fills with %s", (_, write) => {
  it("raises NOSPACE at its limit, and can be emptied at once and used again", async () => {
    const { kv, reasons } = open();
    const filling = async (): Promise<void> => {
      for (let at = 0; at < 20_000; at++) await write(kv, at);
    };
    await expect(filling()).rejects.toThrow("etcdserver: mvcc: database space exceeded");
    expect(kv.status().memoryShare).toBeGreaterThan(0.9);
    expect(kv.status().memoryShare).toBeLessThanOrEqual(1);
    expect(kv.alarms()).toEqual([{ memberId: 0xa1n, alarm: 1 }]);
    expect(reasons).toEqual([expect.stringContaining("memory limit")]);
    await kv.deleteRange(everything);
    for (const id of (await kv.leases()).ids) await kv.leaseRevoke(id);
    await kv.compact(kv.status().revision);
    await kv.setAlarm({ memberId: 0n, alarm: 0 }, false);
    await write(kv, 0);
  });
});

it("writes in flight count towards the memory limit", async () => {
  const { kv } = open();
  const outcomes = await Promise.allSettled(
    Array.from({ length: 100 }, (_, at) => kv.put({ key: keyAt(at), value: Buffer.alloc(100_000) })),
  );
  expect(outcomes.filter(({ status }) => status === "fulfilled").length).toBeGreaterThan(5);
  expect(kv.status().memoryShare).toBeLessThanOrEqual(1);
});

it("a member raises NOSPACE for writes that other members accepted, and later ones are refused", async () => {
  const { kv, raft, fill } = open();
  await fill(6000);
  await eventually(() => expect(kv.alarms()).toEqual([{ memberId: 0xa1n, alarm: 1 }]));
  expect(await raft.propose(encodeCommand("put", { key: "a" }))).toMatchObject({ refusal: "no-space" });
});

it("an overfull store refuses a deletion that would not fit in memory, but can be emptied in parts", async () => {
  const { kv, raft, fill } = open();
  await raft.propose(encodeCommand("leaseGrant", { id: 7n, ttl: 100 }));
  await fill(12_000, 7n);
  const tooLarge = { code: "deletion-too-large" };
  await expect(kv.deleteRange(everything)).rejects.toMatchObject(tooLarge);
  await expect(kv.txn({ success: [{ requestDeleteRange: everything }] })).rejects.toMatchObject(tooLarge);
  await expect(kv.leaseRevoke(7n)).rejects.toMatchObject(tooLarge);
  expect(kv.status().keys).toBe(12_000);
  for (const rangeEnd of [keyAt(6000), "\0"]) {
    await kv.compact(kv.status().revision);
    expect((await kv.deleteRange({ key: "\0", rangeEnd })).deleted).toBe(6000);
  }
});

it("a store frees its keys for a snapshot that would not fit beside them, and reads wait for the new ones", async () => {
  const source = open();
  await source.fill(10);
  const store = createStore({ fitsTwice: () => false });
  await localRaft(store).raft.propose(encodeCommand("put", { key: "old" }));
  const restoring = store.restore(10, source.store.snapshot().chunks);
  expect([store.footprint.heapBytes, store.revision]).toEqual([0, 2]);
  expect(() => store.capture()).toThrow(expect.objectContaining({ refusal: "loading" }));
  const reading = store.range({ ...rangeRequest.decode(Buffer.alloc(0)), ...everything });
  await restoring;
  expect((await reading).count).toBe(10);
});

it("a transaction that scans all keys thousands of times is refused; one with as many narrow ranges is accepted", async () => {
  const { kv, fill } = open({ memory: manifests });
  await fill(12_000);
  const counting = (range: object) => {
    const success = Array(60).fill({ requestRange: { ...range, countOnly: true } });
    return kv.txn({ success: Array(60).fill({ requestTxn: { success } }) });
  };
  await expect(counting(everything)).rejects.toMatchObject({ code: "txn-too-wide" });
  expect((await counting({ key: keyAt(1), rangeEnd: keyAt(3) })).responses).toHaveLength(60);
});

it("the number of alarms is limited, even for members that don't exist", async () => {
  const { kv } = open();
  for (let id = 1n; id <= 256n; id++) await kv.setAlarm({ memberId: id, alarm: 1 }, true);
  await expect(kv.setAlarm({ memberId: 999n, alarm: 1 }, true)).rejects.toMatchObject({ code: "too-many-requests" });
});
