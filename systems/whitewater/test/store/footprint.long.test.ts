/** What the store counts, compared with what a real heap holds. */
import { getHeapStatistics, setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { expect, it } from "vitest";
import { type CommandName, encodeCommand } from "../../src/store/commands.ts";
import { KeyIndex } from "../../src/store/key-index.ts";
import { write } from "../../src/store/snapshot.ts";
import { createStore } from "../../src/store/store.ts";

setFlagsFromString("--expose-gc");
const collect = runInNewContext("gc") as () => void;

function liveHeap(): number {
  collect();
  return getHeapStatistics().used_heap_size;
}

/** Stores are kept. V8 frees the store of an earlier test when it likes, and that would count against the next one. */
const stores = [];

function open() {
  const store = createStore();
  stores.push(store);
  const apply = <N extends CommandName>(name: N, request: Parameters<typeof encodeCommand<N>>[1]) =>
    store.apply([{ index: store.applied() + 1, term: 1, command: encodeCommand(name, request) }]);
  return { store, apply };
}

const COUNT = 40_000;
const value = Buffer.alloc(8);

it.each<[string, (at: number) => { key: string; lease?: bigint }]>([
  ["small keys", (at) => ({ key: `/svc/${(at * 7919) % COUNT}` })],
  ["long keys", (at) => ({ key: String(at).padEnd(200, "x") })],
  ["history", (at) => ({ key: `/svc/${at % 10}` })],
  ["keys of a lease", (at) => ({ key: `/svc/${at}`, lease: 7n })],
])("the heap that is counted for %s is within a tenth of the real one", (_, putAt) => {
  const { store, apply } = open();
  apply("leaseGrant", { id: 7n, ttl: 100 });
  const before = liveHeap();
  for (let at = 0; at < COUNT; at++) apply("put", { ...putAt(at), value });
  const ratio = (liveHeap() - before) / store.footprint.heapBytes;
  expect(ratio).toBeGreaterThan(0.9);
  expect(ratio).toBeLessThan(1.1);
});

it("the heap that is counted covers the real one after a restore has raised the revision", async () => {
  const { store, apply } = open();
  await store.restore(1, write(1, { ...store.capture(), revision: 2 ** 50 }));
  const before = liveHeap();
  for (let at = 0; at < COUNT; at++) apply("put", { key: `/svc/${at % (COUNT / 2)}`, value });
  const ratio = (liveHeap() - before) / store.footprint.heapBytes;
  // Versions may share their numbers, which they don't once they are loaded from a snapshot.
  expect(ratio).toBeGreaterThan(0.8);
  expect(ratio).toBeLessThan(1.05);
});

it("live values don't pin slabs whose other values were freed by many small compactions", async () => {
  const { store, apply } = open();
  for (let at = 0; at < 1000; at++) apply("put", { key: `k${at}`, value: Buffer.alloc(4000) });
  for (let at = 0; at < 1000; at++) {
    if (at % 10 !== 0) apply("deleteRange", { key: `k${at}` });
    if (at % 10 !== 9) continue;
    apply("compact", { revision: store.revision });
    await store.waitForReclaim();
  }
  const slabs = new Set(store.history(1, 10_000).versions.map(({ slab }) => slab));
  const realBytes = [...slabs].reduce((sum, { length }) => sum + length, 0);
  expect(store.liveKeys).toBe(100);
  expect(realBytes).toBeLessThan(store.footprint.bufferBytes * 1.5);
});

it("the key index resizes one small table at a time, so that no resize blocks for long", () => {
  const index = new KeyIndex();
  let [bytes, largestStep] = [process.memoryUsage().arrayBuffers, 0];
  for (let at = 0; at < 70_000; at++) {
    index.set(index.slotOf(`k${at}`), { key: `k${at}` });
    if (at % 100 !== 0) continue;
    const before = bytes;
    bytes = process.memoryUsage().arrayBuffers;
    largestStep = Math.max(largestStep, bytes - before);
  }
  // All buckets together have 2 MiB by now.
  expect(largestStep).toBeLessThan(1 << 20);
});
