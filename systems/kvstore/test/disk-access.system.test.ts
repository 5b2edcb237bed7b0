/** How the data file is read and filled, which decides the speed once it exceeds the memory. */
import { readFileSync } from "node:fs";
import { readAhead } from "@coracle/base/lmdb";
import { tempDir } from "@coracle/testing";
import { afterEach, beforeEach, expect, it, vi } from "vitest";
import { type LmdbFile, openLmdb } from "../src/store/lmdb/lmdb-file.ts";
import { meanRowBytesOf } from "../src/store/lmdb/pages.ts";
import { ReadAhead } from "../src/store/lmdb/read-ahead.ts";

const dir = tempDir(beforeEach, afterEach);
const keyOf = (number: number) => Buffer.from(`key:${1000 + number}`);

/** 900 rows in key order, of which number 500 is long. */
async function withFile(test: (lmdb: LmdbFile) => void): Promise<void> {
  const lmdb = openLmdb(dir, { noSync: true });
  try {
    lmdb.transact(() => {
      for (let i = 0; i < 900; i++) lmdb.tables[0].put(keyOf(i), Buffer.alloc(i === 500 ? 600_000 : 1100));
    });
    test(lmdb);
  } finally {
    await lmdb.close();
  }
}

it.runIf(process.platform === "linux")("the kernel does not read ahead in the data file's map", () =>
  withFile(() => {
    const [, mapping = ""] = readFileSync("/proc/self/smaps", "utf8").split(`${dir}/data.mdb`);
    expect(/VmFlags:.*/.exec(mapping)?.[0]).toContain(" rr");
  }),
);

it("rows in key order fill their pages, and can be replaced", () =>
  withFile(({ tables: [table], transact }) => {
    const { pageSize, treeLeafPageCount } = table.data.getStats() as { pageSize: number; treeLeafPageCount: number };
    expect(treeLeafPageCount).toBeLessThanOrEqual(Math.ceil(900 / Math.floor(pageSize / 1130)));
    transact(() => table.put(keyOf(899), Buffer.of(0, 7)));
    expect([...(table.get(keyOf(899)) ?? [])]).toEqual([0, 7]);
  }));

it("reading ahead takes the key's whole value, and goes on only within its budget", () =>
  withFile(() => {
    const hundredsOfKb = (number: number, budgetBytes: number) =>
      Math.floor(readAhead(dir, "data", Buffer.concat([Buffer.of(1), keyOf(number)]), budgetBytes) / 100_000);
    expect([499, 500, 501].map((number) => hundredsOfKb(number, 0))).toEqual([0, 6, 0]);
    expect(hundredsOfKb(0, 200_000)).toBe(2);
    expect(readAhead(dir, "unknown", keyOf(0), 200_000)).toBe(0);
  }));

it("rows are read ahead before they are removed in bulk, unless they are long", () =>
  withFile(({ tables: [filled, empty] }) => {
    const load = vi.fn();
    const ahead = new ReadAhead(load);
    for (const rowBytes of [meanRowBytesOf(filled.data), meanRowBytesOf(empty.data), 20_000])
      ahead.loadRows(keyOf(0), 900, rowBytes);
    expect(load).toHaveBeenCalledTimes(1);
    expect(load.mock.calls[0]?.[1]).toBeGreaterThan(899 * 1100 + 600_000);
  }));

it.each([
  { rowBytes: 20_000, isCold: true, lookups: true, scans: true },
  { rowBytes: 1000, isCold: true, lookups: false, scans: true },
  { rowBytes: 20_000, isCold: false, lookups: false, scans: false },
])("rows of $rowBytes bytes, cold: $isCold. Lookups read ahead: $lookups, scans: $scans", (row) => {
  let faults = 0;
  const load = vi.fn();
  const ahead = new ReadAhead(load, () => (row.isCold ? 32 * faults++ : 0));
  for (let i = 0; i < 500; i++) {
    ahead.beforeLookup(keyOf(i));
    ahead.afterLookup(row.rowBytes);
  }
  expect(load.mock.calls.length > 0).toBe(row.lookups);
  load.mockClear();
  const onRow = ahead.beginScan();
  for (let i = 0; i < 500; i++) onRow(keyOf(i), row.rowBytes);
  expect(load.mock.calls.length > 0).toBe(row.scans);
});
