/**
 * Collections can be packed into one value or stored in parts. Readers must see no difference, and no parts may be left
 * behind.
 */
import { join } from "node:path";
import type { Entry } from "@coracle/lease-log";
import { beforeEach, describe, expect, it, onTestFinished } from "vitest";
import type { Reply } from "../src/reply.ts";
import { operation } from "../src/store/apply/operations.ts";
import { openHash } from "../src/store/collections/fields/hash.ts";
import { MEMBERS, readMembers } from "../src/store/collections/members.ts";
import { CollectionParts } from "../src/store/collections/parts.ts";
import { encodeEntry, type Operation } from "../src/store/encoding/entry.ts";
import { storedValue } from "../src/store/encoding/value.ts";
import { openLmdb } from "../src/store/lmdb/lmdb-file.ts";
import { openStore, type Store } from "../src/store/store.ts";
import { tempDir } from "./support/fixtures.ts";

const START = 1_700_000_000_000;
let dir: string;
let clock = START;
let index = 0;

beforeEach(() => {
  dir = tempDir();
  clock = START;
  index = 0;
});

async function open(name: string): Promise<Store> {
  const store = await openStore({ dir: join(dir, name), now: () => clock, writeDelayMs: 1e9 });
  onTestFinished(() => store.close());
  return store;
}

function run(store: Store, ...operations: Operation[]): Reply {
  const entry: Entry = { epoch: 1, index: ++index, command: encodeEntry(clock, operations) };
  return store.apply([entry])[0]?.at(-1) ?? null;
}

const fill = (store: Store, key: string, count: number) => {
  const pairs = Array.from({ length: count }, (_, i) => [`f${i}`, `${i}`]).flat();
  return run(store, operation("edit", "hset", key, ...pairs));
};
const hash = (store: Store, key: string) => readMembers(store.reader(), Buffer.from(key), "hash");
const fields = (store: Store, key: string) =>
  [...hash(store, key).all()].map(([field, value]) => `${field}=${value}`).sort();
const partsOf = (store: Store) => [...store.reader().parts.range({})].filter(({ key }) => key.readUIntBE(0, 6) > 0);

describe("a large hash", () => {
  it("has the same fields in memory, on disk and after a restart", async () => {
    const store = await open("a");
    expect(fill(store, "h", 1000)).toBe(1000);
    expect(run(store, operation("edit", "hincrby", "h", "f7", "5"))).toBe(12n);
    expect(run(store, operation("edit", "hdel", "h", "f8", "f8", "none"))).toBe(1);
    const wanted = Array.from({ length: 1000 }, (_, i) => `f${i}=${i === 7 ? 12 : i}`).filter(
      (pair) => pair !== "f8=8",
    );
    for (const step of [() => {}, () => store.flush()]) {
      await step();
      expect(hash(store, "h").size).toBe(999);
      expect(fields(store, "h")).toEqual([...wanted].sort());
      expect(store.reader().size).toBe(1);
    }
    await store.close();
    expect(fields(await open("a"), "h")).toEqual([...wanted].sort());
  });

  it.each([201, 2000])(
    "finds a field of %i bytes that an earlier version stored with the checksum 0",
    async (bytes) => {
      const store = await open("a");
      const [key, field] = [Buffer.from("h"), Buffer.alloc(bytes, "f")];
      run(store, operation("edit", "hset", key, field, "old"));
      const space = store.scratch(0);
      const parts = new CollectionParts(space.parts, 1);
      const [part] = [...parts.range(MEMBERS)];
      parts.put(MEMBERS, Buffer.from(part.key).fill(0, 0, 4), Buffer.from(part.value));
      parts.remove(MEMBERS, part.key);

      const stored = openHash(space, key);
      expect(String(stored.get(field))).toBe("old");
      expect(stored.set(field, Buffer.from("new"))).toBe(false);
      expect([...parts.range(MEMBERS)].map(({ key }) => key.readUInt32BE(0))).toEqual([0]);
      expect(stored.delete(field)).toBe(true);
      expect([...parts.range(MEMBERS)]).toEqual([]);
    },
  );

  it("returns each field at least once to a cursor scan, despite concurrent changes", async () => {
    const store = await open("a");
    fill(store, "h", 5000);
    const seen = new Set<string>();
    let cursor = 0;
    do {
      const { next, members } = hash(store, "h").page(cursor, 100);
      for (const [field] of members) seen.add(String(field));
      cursor = next;
      run(store, operation("edit", "hset", "h", `new${seen.size}`, "1"));
      run(store, operation("edit", "hdel", "h", [...seen].find((field) => field !== "f1") ?? ""));
    } while (cursor !== 0);
    expect(Array.from({ length: 5000 }, (_, i) => `f${i}`).filter((field) => !seen.has(field))).toEqual([]);
  });

  it("holds fields of any length", async () => {
    const store = await open("a");
    const long = ["x".repeat(3000), `${"x".repeat(3000)}y`];
    run(store, operation("edit", "hset", "h", long[0] as string, "1", long[1] as string, "2", "", "3"));
    await store.flush();
    expect(long.concat("").map((field) => String(hash(store, "h").get(Buffer.from(field))))).toEqual(["1", "2", "3"]);
    expect(fields(store, "h")).toEqual(["=3", ...long.map((field, i) => `${field}=${i + 1}`)].sort());
  });

  it("leaves no rows behind when it is deleted, overwritten, emptied or expired", async () => {
    const store = await open("a");
    const ends: (() => unknown)[] = [
      () => run(store, operation("remove", "h")),
      () => run(store, operation("put", "h", storedValue(Buffer.from("text")))),
      () => run(store, operation("edit", "hdel", "h", ...Array.from({ length: 700 }, (_, i) => `f${i}`))),
      () => {
        run(store, operation("expireAt", "h", String(clock + 5), ""));
        clock += 10;
      },
    ];
    for (const end of ends) {
      run(store, operation("remove", "h"));
      fill(store, "h", 700);
      expect(partsOf(store)).toHaveLength(700);
      end();
      expect(fields(store, "gone")).toEqual([]);
      for (let i = 0; i < 20 && store.nextReap() !== undefined; i++) run(store, operation("reap", "100"));
      expect(partsOf(store)).toEqual([]);
      await store.flush();
    }
  });

  it("keeps its rows when it is renamed, and shares none with a copy", async () => {
    const store = await open("a");
    fill(store, "h", 700);
    run(store, operation("rename", "h", "other", ""));
    expect(run(store, operation("copy", "other", "copy", ""))).toBe(1);
    run(store, operation("edit", "hset", "copy", "f1", "changed"));
    run(store, operation("remove", "other"), operation("reap", "10000"));
    expect(fields(store, "copy")).toHaveLength(700);
    expect(fields(store, "copy")).toContain("f1=changed");
    expect(partsOf(store)).toHaveLength(700);
  });

  it("is restored from a snapshot, which replaces the rows that were there", async () => {
    const [from, to] = [await open("a"), await open("b")];
    fill(from, "h", 700);
    run(from, operation("edit", "hset", "small", "a", "1"));
    const { at, chunks } = await from.snapshot();
    fill(to, "old", 900);
    await to.restore(at, chunks);
    expect(fields(to, "h")).toEqual(fields(from, "h"));
    expect(fields(to, "small")).toEqual(["a=1"]);
    expect(partsOf(to)).toHaveLength(700);
    index = at.index;
    run(to, operation("remove", "h"), operation("reap", "10000"));
    expect(partsOf(to)).toEqual([]);
  });

  it("raises the data file's format version, so that versions that know only strings refuse the file", async () => {
    const store = await open("a");
    const format = async () => {
      await store.flush();
      const lmdb = openLmdb(join(dir, "a"));
      const found = lmdb.meta.getBinary(Buffer.from("applied"))?.[12];
      await lmdb.close();
      return found;
    };
    run(store, operation("put", "s", storedValue(Buffer.from("1"))));
    expect(await format()).toBe(2);
    run(store, operation("edit", "hset", "small", "a", "1"));
    expect(await format()).toBe(4);
    run(store, operation("clear"));
    expect(await format()).toBe(2);
  });

  it("is unaffected by a dry run that deletes it", async () => {
    const store = await open("a");
    fill(store, "h", 700);
    const scratch = store.scratch(clock);
    scratch.remove(Buffer.from("h"));
    scratch.put(Buffer.from("new"), storedValue(Buffer.from("1")));
    scratch.reap(10000);
    expect(scratch.size).toBe(1);
    expect([...scratch.parts.range({})].filter(({ key }) => key.readUIntBE(0, 6) > 0)).toEqual([]);
    expect(store.reader().size).toBe(1);
    expect(fields(store, "h")).toHaveLength(700);
  });
});

describe("a key with a value of another type", () => {
  it("makes commands fail with WRONGTYPE, and is not changed", async () => {
    const store = await open("a");
    run(store, operation("put", "s", storedValue(Buffer.from("1"))), operation("edit", "hset", "h", "f", "1"));
    const wrong = { message: "WRONGTYPE Operation against a key holding the wrong kind of value" };
    expect(run(store, operation("edit", "hset", "s", "f", "1"))).toMatchObject(wrong);
    for (const name of ["increment", "append", "take", "incrementFloat"] as const)
      expect(run(store, operation(name, "h", "1"))).toMatchObject(wrong);
    expect(fields(store, "h")).toEqual(["f=1"]);
  });
});
