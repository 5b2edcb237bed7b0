/** How one store finds damage, and what its digest depends on. repair.slow.test.ts has what a group does about it. */

import { readdirSync, rmSync } from "node:fs";
import { join } from "node:path";
import { Readable } from "node:stream";
import { type Damage, damageIn, unpaced } from "@coracle/base/integrity";
import { describe, expect, it, onTestFinished } from "vitest";
import { backup } from "../src/backup/backup.ts";
import { callOnce } from "../src/client/client.ts";
import { operation } from "../src/store/apply/operations.ts";
import { encodeEntry, type Operation } from "../src/store/encoding/entry.ts";
import { storedValue } from "../src/store/encoding/value.ts";
import { indexKey } from "../src/store/lmdb/expiry-index.ts";
import { openLmdb } from "../src/store/lmdb/lmdb-file.ts";
import { openStore, type Store, type StoreOptions } from "../src/store/store.ts";
import { many } from "./support/every-type.ts";
import { tempDir } from "./support/fixtures.ts";
import { flipBits, flipInRow, hideRow, pageWith } from "./support/pages.ts";
import { seededRandom } from "./support/seeded-random.ts";
import { startSolo } from "./support/solo-server.ts";

const EXPIRY = 2 ** 44;
const DAMAGED = { code: "damaged", cause: { name: "DamageError" } };

const put = (key: string, value: string, expiresAt?: number) =>
  operation("put", key, storedValue(Buffer.from(value), expiresAt));

const apply = (store: Store, ...operations: Operation[]) =>
  store.apply([{ epoch: 1, index: store.applied().index + 1, command: encodeEntry(1000, operations) }]);

async function open(options: Partial<StoreOptions> = {}) {
  const { dir = tempDir() } = options;
  const reported: Damage[] = [];
  const store = await openStore({ dir, writeDelayMs: 60_000, onDamage: (found) => reported.push(found), ...options });
  onTestFinished(() => store.close());
  return { store, dir, reported, path: join(dir, "data.mdb") };
}

function fill(store: Store, count = 300): void {
  apply(store, ...Array.from({ length: count }, (_, i) => put(`key${i}`, `value${i}.`.padEnd(100))));
  apply(
    store,
    put("soon", "v", EXPIRY),
    operation("edit", "hset", "hash", ...many(count, (i) => [`field${i}.`, "v".repeat(80)])),
  );
}

/** A store with everything in its file, and nothing in its cache. It is restored, which needs no thread. */
async function filled(options: Partial<StoreOptions> = {}) {
  snapshot ??= await takeSnapshot();
  const opened = await open(options);
  await opened.store.restore({ epoch: 1, index: 2 }, Readable.from(snapshot));
  return opened;
}

let snapshot: Uint8Array[] | undefined;

async function takeSnapshot(): Promise<Uint8Array[]> {
  const { store } = await open();
  fill(store);
  return chunksOf(store);
}

const chunksOf = async (store: Store) => Readable.from((await store.snapshot()).chunks).toArray();
const clearLeafFlag = (path: string) => flipBits(path, pageWith(path, "leaf", "value150.") + 18, 2);
const flipExpiry = (path: string) => flipInRow(path, indexKey(EXPIRY, Buffer.from("soon")), 3);

const DAMAGES: Record<string, (path: string) => void> = {
  "a flipped bit in a value": (path) => flipInRow(path, "value150."),
  "a flipped bit in a part of a hash": (path) => flipInRow(path, "field150.", 20),
  "a hidden row": (path) => hideRow(path, "value150."),
  "a flipped bit in the applied index": (path) => flipInRow(path, "applied", 18),
};

describe("damage", () => {
  it.each(
    Object.entries({
      ...DAMAGES,
      "a flipped bit in the expiry index": flipExpiry,
      "a wrong page header": clearLeafFlag,
    }),
  )("is found by the scrubber, and by the next start: %s", async (_, damage) => {
    const { store, dir, path, reported } = await filled();
    await store.scrub?.(unpaced);
    expect(reported).toEqual([]);
    damage(path);
    await expect(store.scrub?.(unpaced)).rejects.toMatchObject(DAMAGED);
    expect(reported[0]?.file).toBe(path);
    await store.close();
    await expect(openStore({ dir })).rejects.toMatchObject(DAMAGED);
  });

  it.each(Object.entries(DAMAGES))("fails a snapshot: %s", async (_, damage) => {
    const { store, path, reported } = await filled();
    damage(path);
    await expect(chunksOf(store)).rejects.toMatchObject(DAMAGED);
    expect(reported[0]?.file).toBe(path);
  });

  it.each([3, 12])("in byte %i of the key of a list's node is not answered as a refusal", async (offset) => {
    const [source, { store, path, reported }] = [await open(), await open()];
    apply(source.store, operation("edit", "rpush", "jobs", ...many(100, (i) => [`job${i}.`.padEnd(100)])));
    const node = [...source.store.ownership.space.parts.rows({})].find(({ stored }) => stored.includes("job99."));
    await store.restore({ epoch: 1, index: 1 }, Readable.from(await chunksOf(source.store)));
    flipInRow(path, node.key, offset);
    expect(() => apply(store, operation("edit", "rpop", "jobs"))).toThrow("is damaged");
    expect(reported[0]?.file).toBe(path);
  });

  it("fails a backup, which names the member and the file", async () => {
    await using solo = await startSolo();
    await callOnce(solo.target, "MSET", ...many(300, (i) => [`key${i}`, `value${i}.`.padEnd(100)]));
    await solo.store.flush();
    hideRow(join(solo.dir, "data.mdb"), "value150.");
    const dir = tempDir();
    await expect(backup({ target: solo.target, dir, keep: 1 })).rejects.toThrow(
      new RegExp(`copy of ${solo.log.status().id} .*data.mdb is damaged: 299 rows .* has 300`),
    );
    expect(readdirSync(dir)).toEqual([]);
  });

  it("that LMDB reports to a read leaves other keys readable", async () => {
    const { store, path, reported } = await filled({ ignoreDamage: true });
    clearLeafFlag(path);
    expect(() => store.reader().get(Buffer.from("key150"))).toThrow("is damaged: LMDB reports MDB_CORRUPTED");
    expect(reported[0]?.file).toBe(path);
    expect(String(store.reader().get(Buffer.from("key99")))).toContain("value99.");
  });

  it.each([
    ["a bad page", clearLeafFlag],
    ["a deleted file", (path: string) => rmSync(path)],
  ])("is reported when only the writing thread meets it: %s", async (_, damage) => {
    const { store, path, reported } = await filled();
    apply(store, put("key150", "new"));
    damage(path);
    await expect(store.flush()).rejects.toThrow();
    expect(reported[0]?.file).toBe(path);
  });

  it("is not reported for data of an older or a newer version", async () => {
    const { store, dir } = await filled();
    await store.close();
    const writeWithoutChecksum = async (format: number) => {
      const lmdb = openLmdb(dir);
      lmdb.meta.putSync(Buffer.from("applied"), Buffer.of(0, 0, 0, 0, 0, 1, 0, 0, 0, 0, 0, 9, format));
      lmdb.meta.putSync(Buffer.from("time"), Buffer.alloc(6));
      await lmdb.close();
    };
    await writeWithoutChecksum(200);
    const refusal = await openStore({ dir }).catch((error) => error);
    expect([refusal.message, damageIn(refusal)]).toEqual([expect.stringContaining("another version"), undefined]);
    await writeWithoutChecksum(4);
    expect((await open({ dir })).store.applied().index).toBe(9);
  });
});

async function digestsOf(store: Store): Promise<string[]> {
  const digests: string[] = [];
  let cursor: string | undefined;
  do {
    const part = await store.digest?.(cursor);
    cursor = part?.next;
    digests.push(`${part?.digest} ${cursor}`);
  } while (cursor);
  return digests;
}

describe("the digest", () => {
  it("is the same in memory, on disk and in a copy with another clock, and divides a large collection", async () => {
    const { store } = await open();
    fill(store, 4000);
    await store.flush();
    apply(store, operation("remove", "key7"), put("", "new"), put("key8", "changed"));
    const digests = await digestsOf(store);
    expect(digests.length).toBeGreaterThanOrEqual(6);
    const copy = (await open({ now: () => 2 * EXPIRY })).store;
    await copy.restore(store.applied(), (await store.snapshot()).chunks);
    expect(copy.reader().get(Buffer.from("soon"))).toBeUndefined();
    expect([await digestsOf(store), await digestsOf(copy)]).toEqual([digests, digests]);
  });

  it("does not depend on how many changes are in memory, or in how many memtables", async () => {
    const { store } = await open({ transactionChanges: 2000 });
    const random = seededRandom(1);
    for (const removedOfTen of [0, 1, 9, 5]) {
      const change = (key: string) =>
        random(10) < removedOfTen ? operation("remove", key) : put(key, `${random(99)}`);
      if (removedOfTen === 5) apply(store, operation("clear"));
      for (let entry = 0; entry < 3; entry++)
        apply(store, ...Array.from({ length: 3000 }, () => change(`${random(9000) || ""}`)));
      const digests = await digestsOf(store);
      await store.flush();
      expect(await digestsOf(store)).toEqual(digests);
    }
  });

  it("changes with values, expiries, databases, functions and users", async () => {
    await using solo = await startSolo();
    const seen = new Set([String(await digestsOf(solo.store))]);
    const commands = [
      ["SET", "a", "1"],
      ["SET", "a", "2"],
      ["EXPIRE", "a", "1000"],
      ["COPY", "a", "b", "DB", "3"],
      ["FUNCTION", "LOAD", "#!lua name=lib\nredis.register_function('f', function() return 1 end)"],
      ["ACL", "SETUSER", "ann", "on"],
    ];
    for (const command of commands) {
      await callOnce(solo.target, ...command);
      seen.add(String(await digestsOf(solo.store)));
    }
    expect(seen.size).toBe(1 + commands.length);
  });
});
