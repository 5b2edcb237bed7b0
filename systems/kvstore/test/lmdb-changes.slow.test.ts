import { unpaced } from "@coracle/base/integrity";
import { scrubLmdbFile } from "@coracle/base/lmdb";
import { expect, it, onTestFinished, vi } from "vitest";
import { expiryIn, storedValue } from "../src/store/encoding/value.ts";
import { RowChecks } from "../src/store/integrity/row-checks.ts";
import { openLmdb } from "../src/store/lmdb/lmdb-file.ts";
import { renew, tablesOf } from "../src/store/lmdb/lmdb-table.ts";
import { Overlay } from "../src/store/memtable/overlay.ts";
import { applyChanges } from "../src/store/writer/lmdb-changes.ts";
import { tempDir } from "./support/fixtures.ts";
import { seededRandom } from "./support/seeded-random.ts";

type Changes = readonly (readonly [key: string, stored: Buffer | undefined])[];

function openFile() {
  const dir = tempDir();
  const lmdb = openLmdb(dir);
  onTestFinished(() => lmdb.close());
  const tables = tablesOf(lmdb);
  const write = (changes: Changes, maxNestedPages?: number) => {
    const overlays = tables.map(() => new Overlay());
    for (const [key, stored] of changes) overlays[0]?.set(Buffer.from(key), stored);
    const lists = overlays.map(({ rows }) => ({ rows: rows.list(), clears: false }));
    lmdb.unloadFreeList();
    try {
      lmdb.transact(() => applyChanges(lmdb, tables, lists, maxNestedPages));
    } finally {
      renew(tables);
    }
  };
  const scrub = () => scrubLmdbFile(dir, lmdb.meta, unpaced, new RowChecks());
  return { table: tables[0], write, scrub, nest: vi.spyOn(lmdb, "nest") };
}

const puts = (count: number, length: number): Changes =>
  Array.from({ length: count }, (_, i) => [`${i}`, storedValue(Buffer.alloc(length))]);

it("nested steps of puts and removals leave the right rows in a sound file", async () => {
  const { table, write, scrub, nest } = openFile();
  const pick = seededRandom(1);
  const model = new Map<string, Buffer>();
  const value = () =>
    storedValue(Buffer.alloc(pick(pick(20) ? 300 : 9000), pick(256)), pick(2) ? pick(1e9) : undefined);
  for (const removedTenths of [0, 2, 10, 10, 1, 5, 9, 0]) {
    const changes: Changes = Array.from({ length: 15_000 }, () => [
      `${pick(12_000)}`,
      pick(10) < removedTenths ? undefined : value(),
    ]);
    write(changes);
    for (const [key, stored] of changes) stored ? model.set(key, stored) : model.delete(key);
    expect([...table.rows({})].filter(({ key, stored }) => !model.get(String(key))?.equals(stored))).toEqual([]);
    expect(table.size).toBe(model.size);
    expect([...table.expiringBefore(1e9)].length).toBe([...model.values()].filter(expiryIn).length);
    await scrub();
  }
  expect(nest).toHaveBeenCalled();
});

it("a failure in a late step undoes the earlier steps too", async () => {
  const { table, write, scrub } = openFile();
  for (let i = 0; i < 3; i++) write(puts(3000, 100));
  expect(() => write([...puts(9000, 10), ["z".repeat(5000), Buffer.of(0)]])).toThrow(/key/i);
  expect([table.size, table.get(Buffer.from("0"))?.length]).toEqual([3000, 101]);
  write(puts(9000, 10));
  await scrub();
});

it.each([1500, 3000])(
  "nesting ends at the limit of dirty pages, with new and with changed rows of %i bytes",
  (length) => {
    const { table, write, nest } = openFile();
    write(puts(7000, length), 1000);
    write(puts(7000, length), 1000);
    expect([nest.mock.calls.length, table.size]).toEqual([2, 7000]);
  },
);
