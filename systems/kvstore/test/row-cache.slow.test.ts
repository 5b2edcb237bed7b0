import { Random } from "@coracle/sim";
import { describe, expect, it, vi } from "vitest";
import { hashOf } from "../src/store/encoding/key-hash.ts";
import { storedValue } from "../src/store/encoding/value.ts";
import { openLmdb } from "../src/store/lmdb/lmdb-file.ts";
import { LmdbTable } from "../src/store/lmdb/lmdb-table.ts";
import { RowCache } from "../src/store/lmdb/row-cache.ts";
import { cacheBytesFor } from "../src/store/lmdb/row-cache-size.ts";
import { RowLog } from "../src/store/memtable/row-log.ts";
import { newestRows, rowsAfter } from "../src/store/memtable/row-sort.ts";
import { tempDir } from "./support/fixtures.ts";

const bytes = Buffer.from;

describe("the row cache", () => {
  it("reads a row only once, until it is dropped or the cache is cleared", () => {
    const cache = new RowCache(100_000);
    let reads = 0;
    const read = () => bytes(`row ${++reads}`);
    expect(String(cache.get(bytes("a"), read))).toBe("row 1");
    expect(String(cache.get(bytes("a"), read))).toBe("row 1");
    cache.drop(bytes("a"));
    expect(String(cache.get(bytes("a"), read))).toBe("row 2");
    cache.clear();
    expect(String(cache.get(bytes("a"), read))).toBe("row 3");
    expect(cache.get(bytes("none"), () => undefined)).toBeUndefined();
  });

  it("reads a missing key only once, and finds it after it was written", () => {
    const cache = new RowCache(100_000);
    const key = bytes("key");
    let reads = 0;
    const read = () => void reads++;
    expect([cache.get(key, read), cache.get(key, read), reads]).toEqual([undefined, undefined, 1]);
    const written = new RowLog();
    written.set(key, bytes("row"), hashOf(key));
    cache.adopt(written);
    expect(String(cache.get(key, read))).toBe("row");
  });

  it("does not cache a key as missing after a lookup that did not read LMDB", () => {
    const cache = new RowCache(100_000);
    expect(cache.get(bytes("key"), undefined)).toBeUndefined();
    expect(String(cache.get(bytes("key"), () => bytes("row")))).toBe("row");
  });

  it.each([1_200_000, 3_000_000])("never returns an outdated row as its %i bytes fill repeatedly", (size) => {
    const random = new Random(size);
    const cache = new RowCache(size);
    const disk = new Map<string, Buffer | undefined>();
    const anyKey = () => bytes(`${random.int(80_000)}`);
    const read = (key: Uint8Array) => disk.get(String(key));
    const outdated: string[] = [];
    for (const [round, changes] of [20_000, 100, 20_000, 5000, 25_000, 20_000, 10, 20_000, 60_000, 20_000].entries()) {
      const written = new RowLog();
      for (let i = 0; i < changes; i++) {
        const [key, row] = [anyKey(), i % 5 === 0 ? undefined : bytes(`${round} ${i}`)];
        written.set(key, row, hashOf(key));
        disk.set(String(key), row);
      }
      cache.adopt(written);
      for (let i = 0; i < 8000; i++) {
        const key = anyKey();
        if (String(cache.get(key, read)) !== String(read(key))) outdated.push(`${key} in round ${round}`);
        if (i % 20 !== 0) continue;
        cache.drop(key);
        disk.set(String(key), bytes(`${round} put`));
      }
    }
    expect(outdated).toEqual([]);
  });

  it("gets a 32nd of the memory limit, within bounds", () => {
    const mib = (limitMib?: number) => cacheBytesFor(limitMib && limitMib * 2 ** 20) / 2 ** 20;
    expect([128, 512, 1024, 1120, 2048, 65_536, undefined].map(mib)).toEqual([8, 16, 32, 32, 64, 128, 32]);
  });

  it("keeps hot rows, evicts cold ones, and does not admit an oversized one", () => {
    const cache = new RowCache(40_000);
    const missed = new Map<string, number>();
    const get = (key: string, row = "x".repeat(50)) =>
      cache.get(bytes(key), () => {
        missed.set(key, (missed.get(key) ?? 0) + 1);
        return bytes(row);
      });
    for (let i = 0; i < 1000; i++) {
      get("used");
      get(`other ${i}`);
    }
    expect(missed.get("used")).toBe(1);
    get("other 0");
    expect(missed.get("other 0")).toBe(2);
    get("long", "x".repeat(50_000));
    get("long", "x".repeat(50_000));
    expect(missed.get("long")).toBe(2);
  });

  it("keeps long rows in use while others pass through a full cache, and admits one that is read often", () => {
    const random = new Random(1);
    using _random = vi.spyOn(Math, "random").mockImplementation(() => random.int(1000) / 1000);
    const cache = new RowCache(100_000);
    const reused = Buffer.alloc(1000);
    const get = (key: string) => cache.get(bytes(key), () => reused.fill(key));
    for (let i = 0; i < 200; i++) get(`early ${i}`);
    for (let i = 0; i < 200; i++) get("hot");
    const rows = Array.from({ length: 200 }, (_, i) => get(`late ${i}`));
    expect(rows.every((row, i) => row.equals(Buffer.alloc(1000, `late ${i}`)))).toBe(true);
    expect(cache.get(bytes("hot"), undefined)).toEqual(Buffer.alloc(1000, "hot"));
  });

  it("holds recently written rows, up to its size limit", () => {
    const cache = new RowCache(8_000_000);
    const log = (name: string) => {
      const rows = new RowLog();
      for (let i = 0; i < 20_000; i++) {
        const key = bytes(`${name} ${i}`);
        rows.set(key, key, hashOf(key));
      }
      return rows;
    };
    const get = (key: string) => cache.get(bytes(key), () => undefined)?.toString();
    for (const name of ["a", "b", "c"]) cache.adopt(log(name));
    for (const key of ["a 0", "a 19999", "b 7", "c 19999"]) expect(get(key)).toBe(key);
    cache.drop(bytes("a 0"));
    expect(get("a 0")).toBeUndefined();
    for (let i = 0; i < 10; i++) cache.adopt(log(`d${i}`));
    expect([get("a 1"), get("d9 1")]).toEqual([undefined, "d9 1"]);
  });
});

describe("frequently overwritten rows of a RowLog", () => {
  it("are read in their newest version, and older versions do not stay in memory", () => {
    const log = new RowLog();
    const newest = new Map<string, Buffer | undefined>();
    for (let i = 0; i < 500; i++) {
      const key = `key ${i % 7}`;
      const row = i % 11 === 0 ? undefined : Buffer.alloc((i * 37_813) % 400_000, i);
      log.set(bytes(key), row, hashOf(bytes(key)));
      newest.set(key, row);
      const [other = "", expected] = [...newest][i % newest.size] ?? [];
      const found = log.storedAt(log.positionOf(bytes(other), hashOf(bytes(other))));
      expect([other, found?.length, found?.at(-1)]).toEqual([other, expected?.length, expected?.at(-1)]);
    }
    expect(log.sizeBytes).toBeLessThan(7 * 400_000 + 1_000_000);
    const copied = [...newestRows(log.compacted().list())].map(({ key, stored }) => [String(key), stored?.length]);
    expect(copied).toEqual([...newest.keys()].sort().map((key) => [key, newest.get(key)?.length]));
  });
});

it.each([
  ["", "a", "ab", "b", "\xff"],
  ["ab", "a"],
  ["a", "c", "b"],
  ["\xff", "a"],
])("rows are written to LMDB in key order, whether or not they were set in it (%#)", (...keys) => {
  const log = new RowLog();
  for (const key of keys.map((text) => bytes(text, "latin1"))) log.set(key, key, hashOf(key));
  expect(Array.from(newestRows(log.compacted().list()), ({ stored }) => stored?.toString("latin1"))).toEqual(
    keys.toSorted(),
  );
});

it.each([1, 2, 3])("thousands of rows with shared prefixes are written in key order (seed %i)", (seed) => {
  const random = new Random(seed);
  const piece = () => random.pick(["\0", "\xff", "a", "user:", "x".repeat(130), String.fromCharCode(random.int(256))]);
  const keys = Array.from({ length: 4000 }, () => Array.from({ length: random.int(8) }, piece).join(""));
  const log = new RowLog();
  for (const key of keys.map((text) => bytes(text, "latin1"))) log.set(key, key, hashOf(key));
  expect(Array.from(newestRows(log.compacted().list()), ({ key }) => key.toString("latin1"))).toEqual(
    [...new Set(keys)].sort(),
  );
});

describe("rows whose length changes in place", () => {
  it.each([1, 2])("behave like a plain buffer, and take no more memory with each change (seed %i)", (seed) => {
    const random = new Random(seed);
    const log = new RowLog();
    const wanted = new Map<string, Buffer>();
    for (let i = 0; i < 5000; i++) {
      const name = `key ${random.int(20)}`;
      const [key, hash] = [bytes(name), hashOf(bytes(name))];
      const old = wanted.get(name) ?? bytes("");
      const from = random.int(old.length + 1);
      const to = Math.min(old.length, from + random.int(60));
      const added = Buffer.alloc(random.int(old.length > 1900 ? 20 : 64), i);
      const next = Buffer.concat([old.subarray(0, from), added, old.subarray(to)]);
      const position = log.positionOf(key, hash);
      const changed = position < 0 ? undefined : log.splice(position, from, to, added.length);
      if (changed) changed.bytes.set(added, changed.start + from);
      else log.allocateResizable(key, next.length, hash).set(next);
      wanted.set(name, next);
      expect(log.storedAt(log.positionOf(key, hash), 1)?.equals(next)).toBe(true);
    }
    expect(log.sizeBytes).toBeLessThan(20 * 2100 + 100_000);
    const copied = [...newestRows(log.compacted().list())];
    expect(copied.map(({ key }) => String(key))).toEqual([...wanted.keys()].sort());
    for (const { key, stored } of copied) expect(stored?.subarray(1).equals(wanted.get(String(key)))).toBe(true);
  });
});

describe("the LMDB table behind the row cache", () => {
  it("returns the current value after each kind of change, and after a failed transaction", async () => {
    const dir = tempDir();
    const lmdb = openLmdb(dir);
    try {
      const space = new LmdbTable(lmdb, 0);
      const key = bytes("key");
      const put = (text: string, expiresAt?: number) => space.put(key, storedValue(bytes(text), expiresAt));
      const value = () => space.get(key)?.subarray(-1).toString();
      lmdb.transact(() => put("1"));
      expect(value()).toBe("1");
      lmdb.transact(() => put("2", 5000));
      expect(value()).toBe("2");
      expect(() =>
        lmdb.transact(() => {
          put("3");
          space.remove(key);
          put("4", 6000);
          throw new RangeError("in the middle");
        }),
      ).toThrow("in the middle");
      space.recount();
      expect(value()).toBe("2");
      lmdb.transact(() => space.remove(key));
      expect(value()).toBeUndefined();
      lmdb.transact(() => put("5"));
      expect(value()).toBe("5");
      lmdb.transact(() => space.clear());
      expect(value()).toBeUndefined();
    } finally {
      await lmdb.close();
    }
  });
});

it.each([10, 50_000])("a row of %d bytes stays intact when LMDB reuses its read buffer", (length) => {
  const reused = new Uint8Array(length).fill(1);
  const row = new RowCache(100_000).get(Buffer.from("k"), () => reused, undefined, 1);
  reused.fill(2);
  expect(row?.equals(Buffer.alloc(length - 1, 1))).toBe(true);
});

it("the rows after a key are complete and in order across the sampled windows", () => {
  const log = new RowLog();
  const keys = Array.from({ length: 20_000 }, (_, i) => `${i}`);
  for (const key of keys) log.set(bytes(key), undefined, hashOf(bytes(key)));
  const found = Array.from(rowsAfter(log.list(), bytes("11")), ({ key }) => String(key));
  expect(found.join()).toBe(
    keys
      .filter((key) => key > "11")
      .sort()
      .join(),
  );
});
