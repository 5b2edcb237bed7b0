import { join } from "node:path";
import { tempDir } from "@coracle/testing";
import { openWal } from "@coracle/wal";
import { afterEach, beforeEach, expect, it, onTestFinished } from "vitest";
import { BlockStore } from "../src/driver/block-store.ts";
import { pack } from "../src/driver/codec.ts";

const dir = tempDir(beforeEach, afterEach);

/** A store in which the key "own" has signed only the block at `signedAt`. */
async function storeOf({ blocks, signedAt, payloadBytes = 0 }) {
  const store = await BlockStore.open(dir, 1, 1000);
  onTestFinished(() => store.close());
  const blockAt = (height) => ({
    block: { header: { height }, payload: Buffer.alloc(payloadBytes) },
    commit: { height, signatures: [{ validator: height === signedAt ? "own" : "other" }] },
  });
  await Promise.all(Array.from({ length: blocks }, (_, index) => store.append(blockAt(index + 1))));
  return store;
}

it("finds a key's last signature among large blocks", async () => {
  const store = await storeOf({ blocks: 7, signedAt: 6, payloadBytes: 4 << 20 });
  expect(await store.lastSignedBy("own")).toBe(6);
  expect(await store.lastSignedBy("other")).toBe(7);
});

it("searches further than 100 blocks for a signature only if asked to", async () => {
  const store = await storeOf({ blocks: 150, signedAt: 20 });
  expect(await store.lastSignedBy("own")).toBe(-1);
  expect(await store.lastSignedBy("own", 140)).toBe(20);
});

it("compresses small blocks, and reads them after large ones and those of earlier releases", async () => {
  const blocks = [9_000, 9_000, 100_000].map((size, index) => ({
    block: { header: { height: index + 1 }, payload: Buffer.alloc(size, index) },
  }));
  const earlier = await openWal({ dir: join(dir, "blocks") });
  await earlier.append([pack(blocks[0])]);
  await earlier.close();
  const store = await BlockStore.open(dir, 1, 1000);
  onTestFinished(() => store.close());
  for (const block of blocks.slice(1)) await store.append(block);
  expect(await store.read(1, 1 << 20)).toEqual(blocks);
  expect(await store.read(1, 10_000)).toHaveLength(2);
});
