import { crc32 } from "node:zlib";
import { describe, expect, it } from "vitest";
import { rangeRequest } from "../../src/proto/kv.ts";
import { encodeCommand } from "../../src/store/commands.ts";
import { rows } from "../../src/store/staged-restore.ts";
import { createStore } from "../../src/store/store.ts";
import { localKv } from "../kv/local-raft.ts";

const all = rangeRequest.decode(rangeRequest.encode({ key: "\0", rangeEnd: "\0" }));
const id = "0123456789abcdef";
const partOf = (...keys) => rows.encode({ rows: keys.map((key) => ({ key, value: Buffer.from(`new ${key}`) })) });
const sumOf = (...parts) => parts.reduce((sum, part) => crc32(part, sum), 0);

/** Returns a function that applies a request to all these stores. */
function applying(...stores) {
  let index = stores[0].applied();
  return async (name, request) => {
    const entries = [{ index: ++index, term: 1, command: encodeCommand(name, request) }];
    const results = await Promise.all(stores.map(async (store) => (await store.apply(entries))[0]));
    return results[0];
  };
}

const shown = async (store) =>
  (await store.range(all)).kvs.map(({ key, value, modRevision }) => [key, String(value), modRevision]);

describe("a staged restore", () => {
  it("changes nothing that readers see before its last step, and then everything at once", async () => {
    const store = createStore();
    const apply = applying(store);
    await apply("leaseGrant", { id: 7n, ttl: 100 });
    await apply("put", { key: "a", value: Buffer.from("old a"), lease: 7n });
    await apply("put", { key: "gone", value: Buffer.from("old") });
    await apply("restoreBegin", { id });
    const parts = [partOf("a", "b"), partOf("c")];
    for (const [number, body] of parts.entries()) await apply("restorePart", { id, number, body });
    // This part is sent a second time.
    expect(await apply("restorePart", { id, number: 0, body: parts[0] })).toBe(2);
    expect(await shown(store)).toEqual([
      ["a", "old a", 2],
      ["gone", "old", 3],
    ]);
    const finish = { id, parts: 2, sum: sumOf(...parts) };
    const result = { id, revision: 5, keys: 3 };
    expect(await apply("restoreFinish", finish)).toEqual(result);
    expect(await shown(store)).toEqual([
      ["a", "new a", 4],
      ["b", "new b", 4],
      ["c", "new c", 4],
    ]);
    expect([store.revision, store.compactRevision, store.liveKeys]).toEqual([5, 5, 3]);
    expect([...store.lease(7n).keys]).toEqual([]);
    // A client that lost the answer gets it again, although there are other keys by now.
    await apply("put", { key: "later" });
    expect(await apply("restoreFinish", finish)).toEqual(result);
    expect(store.liveKeys).toBe(4);
  });

  it.each([
    ["its id is not that of the current restore", { id: "f".repeat(16), parts: 0, sum: 0 }, "replacement-gone"],
    ["a part is missing", { id, parts: 2, sum: 0 }, "replacement-incomplete"],
    ["the checksum does not match", { id, parts: 1, sum: 1 }, "replacement-incomplete"],
    ["there are keys, and none were expected", { id, parts: 1, sum: sumOf(partOf("b")), isFirst: true }, "not-empty"],
  ])("is refused whole when %s", async (_, finish, refusal) => {
    const store = createStore();
    const apply = applying(store);
    await apply("put", { key: "a", value: Buffer.from("old a") });
    await apply("restoreBegin", { id });
    await apply("restorePart", { id, number: 0, body: partOf("b") });
    expect(await apply("restoreFinish", finish)).toMatchObject({ refusal });
    expect(await shown(store)).toEqual([["a", "old a", 2]]);
  });

  it("reaches the same state on a member that loaded a snapshot in the middle of it", async () => {
    const store = createStore();
    const apply = applying(store);
    await apply("put", { key: "a" });
    await apply("restoreBegin", { id });
    const parts = Array.from({ length: 3 }, (_, part) =>
      partOf(...Array.from({ length: 1500 }, (_, at) => `k${part}-${at}`)),
    );
    await apply("restorePart", { id, number: 0, body: parts[0] });
    // The next part is only half added when the snapshot is taken.
    const adding = apply("restorePart", { id, number: 1, body: parts[1] });
    const { index, chunks } = store.snapshot();
    const late = createStore();
    await Promise.all([adding, late.restore(index, chunks)]);
    expect([late.applied(), late.stagedRestore?.parts]).toEqual([3, 1]);
    await applying(late)("restorePart", { id, number: 1, body: parts[1] });
    const both = applying(store, late);
    await both("restorePart", { id, number: 2, body: parts[2] });
    await both("restoreFinish", { id, parts: 3, sum: sumOf(...parts) });
    expect(late.liveKeys).toBe(4500);
    expect([await late.hash(0), late.revision, late.sizeBytes]).toEqual([
      await store.hash(0),
      store.revision,
      store.sizeBytes,
    ]);
  });

  it("ends existing watches as compacted", async () => {
    const { kv } = localKv();
    const compacted = new Promise((resolve) => {
      kv.watch({ key: "a" }, { events: () => true, compacted: resolve });
    });
    const begun = await kv.restores.begin();
    await kv.restores.finish({ id: begun, parts: 0, sum: 0, isFirst: false });
    expect(await compacted).toBe(3);
  });

  it("is aborted a minute after its client's last part, and not before", async () => {
    let now = 0;
    const { kv, store } = localKv({ nowMs: () => now });
    const begun = await kv.restores.begin();
    kv.restores.tick();
    now = 59_000;
    await kv.restores.add({ id: begun, number: 0, body: partOf("a") });
    kv.restores.tick();
    now = 118_999;
    kv.restores.tick();
    expect(store.stagedRestore?.parts).toBe(1);
    now = 119_000;
    kv.restores.tick();
    expect(store.stagedRestore).toBeUndefined();
  });

  it("accepts values of the maximum size, and refuses a backup above the quota", async () => {
    const maxRequestBytes = 1.5 * 1024 * 1024;
    const { kv } = localKv({ quotaBytes: 4 * 1024 * 1024 });
    const value = Buffer.alloc(maxRequestBytes - 7);
    await kv.put({ key: "k", value });
    await expect(kv.put({ key: "kk", value })).rejects.toMatchObject({ code: "request-too-large" });
    const begun = await kv.restores.begin();
    const body = rows.encode({ rows: [{ key: "k", value }] });
    for (const number of [0, 1]) await kv.restores.add({ id: begun, number, body });
    await expect(kv.restores.add({ id: begun, number: 2, body })).rejects.toMatchObject({ code: "no-space" });
  });
});

it("a snapshot with values of the maximum length reads back, each value in its own frame", async () => {
  const store = createStore();
  const apply = applying(store);
  for (const key of ["a", "b", "c"]) await apply("put", { key, value: Buffer.alloc(3 * 1024 * 1024, key) });
  const { index, chunks } = store.snapshot();
  const sizes = [];
  const counted = async function* () {
    for await (const chunk of chunks) {
      sizes.push(chunk.length);
      yield chunk;
    }
  };
  const copy = createStore();
  await copy.restore(index, counted());
  expect(Math.max(...sizes)).toBeLessThan(3.5 * 1024 * 1024);
  expect(await copy.hash(0)).toBe(await store.hash(0));
});
