/** A store of three million keys and its transactions, at a hundredth of their size. */
import { readFileSync } from "node:fs";
import { unpaced } from "@coracle/base/integrity";
import { dataFileIn, scrubLmdbFile } from "@coracle/base/lmdb";
import { expect, it, onTestFinished, vi } from "vitest";
import { storedValue } from "../src/store/encoding/value.ts";
import { RowChecks } from "../src/store/integrity/row-checks.ts";
import { openLmdb } from "../src/store/lmdb/lmdb-file.ts";
import { tablesOf } from "../src/store/lmdb/lmdb-table.ts";
import { usedBytesOf } from "../src/store/lmdb/pages.ts";
import { Overlay } from "../src/store/memtable/overlay.ts";
import { DeferredReuse, REUSE_LIMITS } from "../src/store/writer/deferred-reuse.ts";
import { applyChanges } from "../src/store/writer/lmdb-changes.ts";
import { PAGE_BYTES } from "../src/store/writer/transaction-size.ts";
import { tempDir } from "./support/fixtures.ts";
import { seededRandom } from "./support/seeded-random.ts";

const [KEYS, CHANGES] = [30_000, 655];
const SLOW_MS = 0.2 * CHANGES;

function openFile(limits = {}) {
  const dir = tempDir();
  const lmdb = openLmdb(dir);
  const tables = tablesOf(lmdb);
  const reuse = new DeferredReuse(lmdb, { ...REUSE_LIMITS, minUsedBytes: 0, minChanges: 500, idleMs: 1e9, ...limits });
  onTestFinished(() => {
    reuse.stop();
    return lmdb.close();
  });
  const pick = seededRandom(1);
  const model = new Map<string, Buffer>();
  const commit = (keys: readonly string[]): number => {
    const overlays = tables.map(() => new Overlay());
    for (const key of keys) {
      model.set(key, storedValue(Buffer.alloc(110, pick(256))));
      overlays[0].set(Buffer.from(key), model.get(key));
    }
    const changes = overlays.map(({ rows }) => ({ rows: rows.list(), clears: false }));
    lmdb.unloadFreeList();
    return lmdb.transact(() => applyChanges(lmdb, tables, changes));
  };
  const names = Array.from({ length: KEYS }, () => `key:${pick(1e9)}`);
  for (let at = 0; at < KEYS; at += CHANGES) commit(names.slice(at, at + CHANGES));
  /** Returns the disk operations for each change: one for each run of adjacent pages. */
  const write = (transactions: number, { waitMs = SLOW_MS, spareBytes = Infinity, changes = CHANGES } = {}): number => {
    let runs = 0;
    for (let i = 0; i < transactions; i++) {
      const before = readFileSync(dataFileIn(dir));
      const keys = Array.from({ length: changes }, () => names[pick(KEYS)]);
      reuse.run(spareBytes, () => ({ changes, waitMs, writtenBytes: PAGE_BYTES * commit(keys) }));
      runs += changedRuns(before, readFileSync(dataFileIn(dir)));
    }
    return runs / transactions / changes;
  };
  const isHolding = (): boolean => {
    lmdb.release();
    return /\d$/m.test(lmdb.meta.readerList());
  };
  return { dir, lmdb, table: tables[0], reuse, model, write, isHolding };
}

function changedRuns(before: Buffer, after: Buffer): number {
  let [runs, wasChanged] = [0, false];
  for (let at = 0; at < after.length; at += PAGE_BYTES) {
    const isChanged = !after.subarray(at, at + PAGE_BYTES).equals(before.subarray(at, at + PAGE_BYTES));
    if (isChanged && !wasChanged) runs++;
    wasChanged = isChanged;
  }
  return runs;
}

it("scattered writes on a slow disk take under 0.3 operations each, and leave the right rows in a sound file", async () => {
  const { dir, lmdb, table, model, write } = openFile();
  for (let i = 0; i < 12; i++) {
    write(1);
    await scrubLmdbFile(dir, lmdb.meta, unpaced, new RowChecks());
  }
  expect(write(20)).toBeLessThan(0.3);
  table.renew();
  expect(table.size).toBe(model.size);
  expect([...table.rows({})].filter(({ key, stored }) => !model.get(String(key)).equals(stored))).toEqual([]);
});

it("the file stops growing", () => {
  const { lmdb, write } = openFile();
  write(40);
  const { sizeBytes } = lmdb.use;
  write(40);
  expect(lmdb.use.sizeBytes).toBeLessThan(1.01 * sizeBytes);
  // The search for a long run adds 4 MiB, which matters only at this size.
  expect(sizeBytes).toBeLessThan(3.5 * usedBytesOf(lmdb.use) + 4 * 2 ** 20);
});

it.each([
  ["the disk is fast", {}, { waitMs: 0.005 * CHANGES }],
  ["the disk has little room", {}, { spareBytes: 2 ** 20 }],
  ["transactions are small", { minChanges: CHANGES + 1 }, {}],
  ["the store is small", { minUsedBytes: 2 ** 30 }, {}],
])("freed pages are reused at once if %s", (_, limits, load) => {
  const { lmdb, write } = openFile(limits);
  expect(write(10, load)).toBeGreaterThan(0.55);
  expect(lmdb.use.sizeBytes).toBeLessThan(2 * usedBytesOf(lmdb.use));
});

it.each<[string, (file: ReturnType<typeof openFile>) => unknown]>([
  ["the disk has become fast", ({ write }) => write(10, { waitMs: 0 })],
  ["the disk has filled up", ({ write }) => write(1, { spareBytes: 2 ** 20 })],
  ["a transaction is small", ({ write }) => write(1, { changes: 10 })],
  ["a commit has failed", ({ reuse }) => expect(() => reuse.run(Infinity, () => expect.fail("full"))).toThrow("full")],
  ["the writer is idle", () => vi.runOnlyPendingTimersAsync()],
])("the held pages are released once %s", async (_, event) => {
  const file = openFile({ idleMs: 1000 });
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] });
  onTestFinished(() => void vi.useRealTimers());
  file.write(2);
  expect(file.isHolding()).toBe(true);
  await event(file);
  expect(file.isHolding()).toBe(false);
});

it("a commit succeeds although the free pages can't be joined", () => {
  const { lmdb, write } = openFile();
  using join = vi.spyOn(lmdb, "joinFreePages").mockImplementation(() => expect.fail("full"));
  expect(write(2)).toBeGreaterThan(0.55);
  expect(join).toHaveBeenCalled();
});
