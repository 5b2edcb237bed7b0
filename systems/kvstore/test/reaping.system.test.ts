/** What it costs to remove expired fields, counted in rows. */
import { afterEach, expect, it, vi } from "vitest";
import { operation } from "../src/store/apply/operations.ts";
import { isSystemRow } from "../src/store/collections/parts.ts";
import { encodeEntry } from "../src/store/encoding/entry.ts";
import { LmdbTable } from "../src/store/lmdb/lmdb-table.ts";
import { Overlay } from "../src/store/memtable/overlay.ts";
import { RowLog } from "../src/store/memtable/row-log.ts";
import { send, type Words } from "./support/conversation.ts";
import { sharedSolo } from "./support/fixtures.ts";

const solo = sharedSolo();
let now = 4_000_000_000_000;

const run = (...commands: Words[]) => send(solo.server.port, ...commands);
const names = (count: number, prefix = "f"): string[] => Array.from({ length: count }, (_, n) => `${prefix}${n}`);
const reap = (limit: number) => solo.log.propose(encodeEntry(now, [operation("reap", String(limit))]));
const partsLeft = () => [...solo.store.reader().parts.range({})].filter(({ key }) => !isSystemRow(key));

/** Writes hashes with these fields to LMDB, and lets the `due` ones expire. */
async function expired(keys: string[], fields: string[], due = fields): Promise<void> {
  now += 1000;
  const pairs = fields.flatMap((field) => [field, "v".repeat(64)]);
  await run(...keys.map((key) => ["hset", key, ...pairs]));
  await run(...keys.map((key) => ["hpexpireat", key, String(now), "fields", String(due.length), ...due]));
  await solo.store.flush();
}

async function reapAll(limit: number): Promise<void> {
  while (solo.store.nextReap() !== undefined) await reap(limit);
}

afterEach(async () => {
  vi.restoreAllMocks();
  await run(["flushall"]);
});

it("the in-memory overlay does not sort its ordered keys again when more are added", () => {
  const overlay = new Overlay();
  const keyReads = vi.spyOn(RowLog.prototype, "keyTextAt");
  const keys: string[] = [];
  for (const batch of "dbeac") {
    keys.push(...names(100, batch));
    for (const key of names(100, batch)) overlay.set(Buffer.from(key), undefined);
    expect([...overlay.within()].map(({ key }) => String(key))).toEqual(keys.toSorted());
  }
  expect(keyReads).toHaveBeenCalledTimes(100);
});

it.each([
  ["all of its fields", 600],
  ["all but one of its fields", 599],
])("the rows of a large hash are scanned about once when %s expire", async (_, count) => {
  await expired(["h"], names(600), names(count));
  const stored = partsLeft().length;
  let passed = 0;
  const { rows } = LmdbTable.prototype;
  vi.spyOn(LmdbTable.prototype, "rows").mockImplementation(function* (this: LmdbTable, query) {
    for (const row of rows.call(this, query)) {
      passed++;
      yield row;
    }
  });
  await reapAll(100);
  expect(passed).toBeGreaterThan(0);
  expect(passed).toBeLessThan(1.1 * stored);
  expect(partsLeft()).toHaveLength(600 - count);
});

it("no row is left behind when a half-deleted hash's id is reused after FLUSHALL", async () => {
  await expired(["h"], names(600));
  await reap(1000);
  await run(["flushall"]);
  await expired(["h"], names(600));
  await reapAll(1000);
  expect(partsLeft()).toEqual([]);
});

it("one batch of field expiry reads at most one small hash beyond its budget", async () => {
  // Each counts as two fields: one that is due, and 1 KiB.
  await expired(names(40, "h"), names(20), ["f0"]);
  const read = vi.spyOn(LmdbTable.prototype, "getHeader");
  await reap(40);
  expect(new Set(read.mock.calls.map(([key]) => String(key))).size).toBe(21);
  await reapAll(40);
  expect(await run(["dbsize"])).toEqual([":40"]);
});
