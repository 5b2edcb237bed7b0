import { randomBytes } from "node:crypto";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished, vi } from "vitest";
import { BlockStore } from "../src/driver/block-store.ts";
import { IDLE_MS, JoiningNodes, MAX_HELD_BLOCKS } from "../src/driver/joining-nodes.ts";
import { SnapshotSource } from "../src/driver/snapshots.ts";
import type { Application, StoredBlock } from "../src/types.ts";

it("the blocks after a snapshot survive its transfer, and are dropped once the node has fetched them", async () => {
  const dir = await mkdtemp(join(tmpdir(), "bft-joiners-"));
  const store = await BlockStore.open(dir, 1, 2, 1024);
  onTestFinished(async () => {
    await store.close();
    await rm(dir, { recursive: true });
  });
  const grow = async (count: number): Promise<void> => {
    const stored = { block: { header: {}, payload: randomBytes(2000) } } as unknown as StoredBlock;
    for (let n = 0; n < count; n++) await store.append(stored);
  };
  await grow(10);
  expect(store.firstHeight).toBeGreaterThan(1);
  const application = { snapshots: { latest: async () => ({ height: 9n, chunks: [] }) } } as unknown as Application;
  await new SnapshotSource(application, store, () => grow(10)).answer("peer", "snapshot", Buffer.alloc(0));
  await grow(5);
  expect(await store.read(10, 0)).toHaveLength(1);
  store.joiningNodes.onBlocksRequested("peer", 24);
  await grow(1);
  expect(store.firstHeight).toBeGreaterThan(20);
});

it("a node that has no snapshot for a joining one begins to make one", async () => {
  const prepare = vi.fn(async () => undefined);
  const application = { snapshots: { latest: async () => undefined, prepare } } as unknown as Application;
  const source = new SnapshotSource(application, { firstHeight: 7 } as BlockStore, async () => {});
  await expect(source.answer("peer", "snapshot", Buffer.alloc(0))).rejects.toThrow("there is no snapshot here yet");
  expect(prepare).toHaveBeenCalledWith(7n);
});

it("blocks are not retained for a joining node that is too far behind, idle, or whose snapshot failed", async () => {
  let nowMs = 0;
  const joiningNodes = new JoiningNodes(() => nowMs);
  await joiningNodes.whileSendingSnapshot("peer", 5, async () => {});
  expect(joiningNodes.firstKept(5 + MAX_HELD_BLOCKS)).toBe(5);
  expect(joiningNodes.firstKept(6 + MAX_HELD_BLOCKS)).toBe(6 + MAX_HELD_BLOCKS);
  nowMs += IDLE_MS + 1;
  expect(joiningNodes.firstKept(50)).toBe(50);
  await expect(
    joiningNodes.whileSendingSnapshot("peer", 5, () => Promise.reject(new Error("cut off"))),
  ).rejects.toThrow("cut off");
  joiningNodes.onBlocksRequested("peer", 6);
  expect(joiningNodes.firstKept(50)).toBe(50);
});
