/**
 * A store that keeps changes in memory must behave like one that writes each change at once. After a crash it finds the
 * rest in the log.
 */
import { spawnSync } from "node:child_process";
import { createReadStream } from "node:fs";
import { cp, writeFile } from "node:fs/promises";
import { join } from "node:path";
import type { Entry } from "@coracle/lease-log";
import { beforeEach, describe, expect, it, onTestFinished, vi } from "vitest";
import { operation } from "../src/store/apply/operations.ts";
import { encodeEntry, type Operation } from "../src/store/encoding/entry.ts";
import { storedValue, valueIn } from "../src/store/encoding/value.ts";
import { diskFull } from "../src/store/lmdb/disk-errors.ts";
import { metered, NO_LIMITS, WorkMeter } from "../src/store/meter.ts";
import { openStore, type Store } from "../src/store/store.ts";
import { LmdbWriter } from "../src/store/writer/lmdb-writer.ts";
import { tempDir } from "./support/fixtures.ts";
import { seededRandom } from "./support/seeded-random.ts";

const START = 1_700_000_000_000;
/** Longer than any test, so the store writes only when a test says so or when a bound is reached. */
const NEVER_MS = 1e9;
const SOON = { timeout: 30_000, interval: 10 };
let dir: string;
let clock = START;

beforeEach(() => {
  dir = tempDir();
  clock = START;
});

async function open(name: string, options = {}): Promise<Store> {
  const store = await openStore({ dir: join(dir, name), now: () => clock, writeDelayMs: NEVER_MS, ...options });
  onTestFinished(() => store.close());
  return store;
}

const entry = (index: number, ...operations: Operation[]): Entry => ({
  epoch: 1,
  index,
  command: encodeEntry(clock, operations),
});

function anyOperation(pick: (below: number) => number): Operation {
  const key = () => `k${pick(12)}`;
  const choices: (() => Operation)[] = [
    () => operation("put", key(), storedValue(Buffer.from(`v${pick(100)}`))),
    () => operation("put", key(), storedValue(Buffer.from("brief"), clock + pick(40))),
    () => operation("remove", key(), key()),
    () => operation("increment", key(), "1"),
    () => operation("append", key(), "x"),
    () => operation("expireAt", key(), String(clock + pick(40)), ""),
    () => operation("persist", key()),
    () => operation("rename", key(), key(), ""),
    () => operation("reap", String(1 + pick(3))),
    () => (pick(8) === 0 ? operation("clear") : operation("take", key())),
  ];
  return (choices[pick(choices.length)] as () => Operation)();
}

function view(store: Store, pick: (below: number) => number) {
  const space = store.reader();
  const [a, b] = [`k${pick(12)}`, `k${pick(12)}`].sort().map((key) => Buffer.from(key));
  const rows = (query: object) => [...space.range(query)].map(({ key, stored }) => `${key}=${stored.toString("hex")}`);
  return {
    all: rows({}),
    part: rows({ start: a, end: b, limit: 4 }),
    open: rows({ start: a, afterStart: true, end: b, includeEnd: false }),
    one: space.get(a as Buffer)?.toString("hex"),
    size: space.size,
    expiring: store.expiring,
    next: store.nextExpiry(),
    applied: store.applied(),
  };
}

describe("changes in the write-behind buffer", () => {
  it.each([1, 2, 3, 4])("read the same as changes flushed to disk (seed %i)", async (seed) => {
    const [lazy, eager] = [await open("lazy"), await open("eager")];
    const pick = seededRandom(seed);
    for (let index = 1; index <= 200; index++) {
      clock += pick(5);
      const next = entry(index, anyOperation(pick), anyOperation(pick));
      expect(lazy.apply([next])).toEqual(eager.apply([next]));
      await eager.flush();
      if (pick(25) === 0) await lazy.flush();
      const where = pick(1000);
      expect(view(lazy, seededRandom(where))).toEqual(view(eager, seededRandom(where)));
    }
  });

  it("are flushed together with their log position when the buffer's threshold is reached", async () => {
    const store = await open("bounded");
    const puts = (index: number) =>
      Array.from({ length: 1000 }, (_, i) => operation("put", `key${index}.${i}`, storedValue(Buffer.from("v"))));
    for (let index = 1; index <= 70; index++) store.apply([entry(index, ...puts(index))]);
    await expect.poll(() => store.fill, SOON).toBe(0);
    const { at, keys } = await whatTheTreeHolds("bounded");
    expect(at).toBeGreaterThanOrEqual(65);
    expect(at).toBeLessThan(70);
    expect(keys).toBe(1000 * at);
  });

  it("stay readable during a flush, and newer changes take precedence", async () => {
    const store = await open("meanwhile");
    const put = (index: number, key: string, value: string, expiresAt?: number) =>
      store.apply([entry(index, operation("put", key, storedValue(Buffer.from(value), expiresAt)))]);
    const rows = () => [...store.reader().range({})].map(({ key, stored }) => `${key}=${valueIn(stored)}`).join(" ");
    put(1, "a", "1");
    put(2, "b", "1", clock + 10);
    put(3, "c", "1");
    await store.flush();
    expect(store.reader().get(Buffer.from("c"))).toEqual(storedValue(Buffer.from("1")));
    put(4, "a", "2", clock + 30);
    store.apply([entry(5, operation("remove", "c"))]);
    const written = store.flush();
    // The event loop has not turned yet. The changes are being written, and stay in memory until the thread's answer is
    // handled.
    put(6, "b", "3", clock + 20);
    put(7, "d", "3");
    for (const isWritten of [false, true]) {
      if (isWritten) await written;
      expect(rows()).toBe("a=2 b=3 d=3");
      expect(store.reader().get(Buffer.from("c"))).toBeUndefined();
      expect(store.reader().size).toBe(3);
      expect(store.expiring).toBe(2);
      expect(store.nextExpiry()).toBe(clock + 20);
    }
    store.apply([entry(8, operation("clear"))]);
    put(9, "e", "4");
    expect(rows()).toBe("e=4");
    await store.flush();
    expect(rows()).toBe("e=4");
    expect(store.reader().size).toBe(1);
  });

  it("are bounded: applying entries waits if flushing falls behind", async () => {
    const store = await open("fast");
    const big = storedValue(Buffer.alloc(1024 * 1024, "x"));
    // All in one turn of the event loop, so the store hears from the writing thread only if it waits for it.
    for (let index = 1; index <= 200; index++) store.apply([entry(index, operation("put", `key${index}`, big))]);
    expect((await whatTheTreeHolds("fast")).at).toBeGreaterThan(60);
    expect(store.reader().size).toBe(200);
  });

  it("reach the data file atomically, even if it is copied during a flush", async () => {
    const store = await open("torn");
    for (let round = 0; round < 8; round++) {
      const first = store.applied().index + 1;
      const value = storedValue(Buffer.from(String(round)));
      const operations = Array.from({ length: 3000 }, (_, i) => operation("put", `key${i}`, value));
      store.apply([entry(first, ...operations, operation("increment", "rounds", "1"))]);
      const written = store.flush();
      // Copy the file from another thread during the write, as a crash at that moment would leave it.
      const found = await valuesInCopy("torn", `crashed-${round}`);
      expect(found.values.size).toBeLessThanOrEqual(1);
      expect(found.rounds).toBe(found.at === 0 ? undefined : String(found.at));
      await written;
    }
  });

  it("are written again after a full disk, even if the retry timer fires early", async () => {
    const store = await open("full");
    using _clock = vi.spyOn(performance, "now").mockReturnValue(performance.now());
    using write = vi.spyOn(LmdbWriter.prototype, "write");
    write.mockImplementationOnce((_, done) => void setImmediate(done, diskFull(dir)));
    store.apply([entry(1, operation("put", "a", storedValue(Buffer.from("1"))))]);
    await expect(store.flush()).rejects.toMatchObject({ code: "disk-full" });
    await expect.poll(() => store.problem, SOON).toBeUndefined();
    expect(store.written.size).toBe(1);
  });

  it("are not reported as flushed after an entry has failed halfway", async () => {
    const store = await open("halfway", { spillBytes: 1 });
    const failing = entry(1, operation("put", "a", storedValue(Buffer.from("1"))), { code: 200, args: [] });
    expect(() => store.apply([failing])).toThrow("operation 200");
    await expect(store.flush()).rejects.toMatchObject({ code: "failed" });
    await expect(store.snapshot()).rejects.toMatchObject({ code: "failed" });
  });

  it("are included in snapshots", async () => {
    const store = await open("source");
    store.apply([entry(1, operation("put", "a", storedValue(Buffer.from("1"))))]);
    const { at, chunks } = await store.snapshot();
    const copy = await open("copy");
    await copy.restore(at, chunks);
    expect(copy.reader().get(Buffer.from("a"))).toEqual(storedValue(Buffer.from("1")));
  });

  it("are discarded when a snapshot is installed", async () => {
    const [source, target] = [await open("source"), await open("target")];
    source.apply([entry(1, operation("put", "new", storedValue(Buffer.from("1"))))]);
    target.apply([entry(1, operation("put", "old", storedValue(Buffer.from("1"))))]);
    const { at, chunks } = await source.snapshot();
    await target.restore(at, chunks);
    expect([...target.reader().range({})].map(({ key }) => key.toString())).toEqual(["new"]);
  });

  it("are flushed when the store closes", async () => {
    const store = await open("stopped");
    store.apply([entry(1, operation("put", "a", storedValue(Buffer.from("1"))))]);
    await store.close();
    expect((await open("stopped")).applied()).toEqual({ epoch: 1, index: 1 });
  });
});

describe("batches of changes that are queued for LMDB", () => {
  const put = (store: Store, index: number) =>
    store.apply([entry(index, operation("put", `key${index}`, storedValue(Buffer.from("v"))))]);

  it.each([1, 2, 3, 4])(
    "read the same as flushed changes, and leave whole entries in the file (seed %i)",
    async (seed) => {
      const [queued, eager] = [await open("queued", { transactionChanges: seed }), await open("eager")];
      const pick = seededRandom(seed);
      const steps = [];
      for (let index = 1; index <= 300; index++) {
        clock += pick(5);
        const next = entry(index, anyOperation(pick), anyOperation(pick));
        const replies = eager.apply([next]);
        await eager.flush();
        steps.push({
          now: clock,
          next,
          replies,
          expected: view(eager, seededRandom(index)),
          counts: { ...eager.written },
        });
      }
      using write = vi.spyOn(LmdbWriter.prototype, "write");
      let longestQueue = 0;
      for (const { now, next, replies, expected } of steps) {
        clock = now;
        expect(queued.apply([next])).toEqual(replies);
        // The event loop does not turn, so a transaction ends only here.
        while (pick(4) === 0 && write.mock.contexts[0]?.isBusy) {
          const [{ position }] = write.mock.lastCall;
          write.mock.contexts[0].finish();
          expect({ ...queued.written }).toEqual(steps[position.index - 1].counts);
        }
        expect(view(queued, seededRandom(next.index))).toEqual(expected);
        longestQueue = Math.max(longestQueue, queued.baseState().generations.length);
      }
      expect(longestQueue).toBeGreaterThan(4);
      await queued.close();
      expect(view(await open("queued"), seededRandom(steps.length))).toEqual(steps.at(-1).expected);
    },
  );

  it("count towards the work of a scan, which has to sort them", async () => {
    const store = await open("sorted", { transactionChanges: 1000 });
    const puts = (index) => Array.from({ length: 1000 }, (_, i) => operation("put", `${i}.${index}`, Buffer.of(0)));
    for (let index = 1; index <= 5; index++) store.apply([entry(index, ...puts(index))]);
    const meter = new WorkMeter(NO_LIMITS);
    metered(meter, () => [...store.reader().range({ limit: 1 })]);
    expect(meter.steps).toBeGreaterThan(2000);
  });

  it("stay small while the writing thread is busy", async () => {
    const store = await open("small", { transactionChanges: 3 });
    using write = vi.spyOn(LmdbWriter.prototype, "write");
    for (let index = 1; index <= 10; index++) put(store, index);
    await store.flush();
    expect(write.mock.calls.map(([{ position }]) => position.index)).toEqual([3, 6, 9, 10]);
  });

  it.each([
    ["are written in order after a full disk", [], [1, 1, 2, 3], 3],
    ["are skipped on a full disk once everything is removed", [operation("clear")], [1, 4], 0],
  ])("%s", async (_, later, positions, size) => {
    const store = await open("full", { transactionChanges: 1 });
    using write = vi.spyOn(LmdbWriter.prototype, "write");
    const busy = vi.spyOn(LmdbWriter.prototype, "isBusy", "get");
    write.mockImplementationOnce(() => void busy.mockReturnValue(true));
    for (let index = 1; index <= 3; index++) put(store, index);
    busy.mockRestore();
    write.mock.lastCall[1](diskFull(dir));
    for (const each of later) store.apply([entry(4, each)]);
    await store.flush();
    expect(write.mock.calls.map(([{ position }]) => position.index)).toEqual(positions);
    expect(store.written.size).toBe(size);
  });

  it("are discarded when a snapshot is installed", async () => {
    const [source, target] = [await open("source"), await open("target", { transactionChanges: 1 })];
    put(source, 20);
    const { at, chunks } = await source.snapshot();
    using write = vi.spyOn(LmdbWriter.prototype, "write");
    for (let index = 1; index <= 10; index++) put(target, index);
    await target.restore(at, chunks);
    await target.flush();
    expect(write).toHaveBeenCalledTimes(1);
    expect([...target.reader().range({})].map(({ key }) => String(key))).toEqual(["key20"]);
  });
});

/** `cp` takes a file's size first, and so misses what a commit appends meanwhile. A stream reads to the end. */
async function openCopy(name: string, copy: string) {
  await cp(join(dir, name), join(dir, copy), { recursive: true });
  await writeFile(
    join(dir, copy, "data.mdb"),
    createReadStream(join(dir, name, "data.mdb"), { highWaterMark: 1 << 23 }),
  );
  return open(copy);
}

/** Returns the position and the number of keys that another process would find in the file after a crash now. */
async function whatTheTreeHolds(name: string): Promise<{ at: number; keys: number }> {
  const found = await openCopy(name, "crashed");
  return { at: found.applied().index, keys: found.reader().size };
}

/**
 * Opens a store on a copy of the folder. Returns its position, the different values of the numbered keys, and how many
 * rounds were counted.
 */
async function valuesInCopy(name: string, copy: string) {
  const found = await openCopy(name, copy);
  const rows = [...found.reader().range({})].map(({ key, stored }) => [String(key), String(valueIn(stored))] as const);
  const values = new Set(rows.filter(([key]) => key !== "rounds").map(([, value]) => value));
  return { at: found.applied().index, values, rounds: rows.find(([key]) => key === "rounds")?.[1] };
}

it("process.exit waits for the LMDB write in progress, since exiting during it would deadlock", async () => {
  const from = (file: string): string => JSON.stringify(new URL(`../dist/store/${file}.js`, import.meta.url));
  const script = `
    import { encodeEntry } from ${from("encoding/entry")};
    import { operation } from ${from("apply/operations")};
    import { openStore } from ${from("store")};
    const store = await openStore({ dir: process.argv[1] });
    store.apply([{ epoch: 1, index: 1, command: encodeEntry(0, [operation("put", "key", Buffer.of(0))]) }]);
    void store.flush();
    process.exit(7);`;
  const args = ["--input-type=module", "--eval", script, join(dir, "exited")];
  expect(spawnSync(process.execPath, args, { timeout: 60_000, killSignal: "SIGKILL" }).status).toBe(7);
  expect((await open("exited")).applied()).toEqual({ epoch: 1, index: 1 });
});

describe("installing a snapshot", () => {
  const put = (index: number) => [entry(index, operation("put", `k${index}`, storedValue(Buffer.from("v"))))];

  async function snapshotOfOther() {
    const other = await open("other");
    other.apply(put(9));
    return other.snapshot();
  }

  it("ends a flush that it overtakes, and fails a backup", async () => {
    const [store, { at, chunks }] = [await open("store"), await snapshotOfOther()];
    store.apply(put(1));
    const first = store.flush();
    store.apply(put(2));
    const outcomes = Promise.allSettled([first, store.flush(), store.backup()]);
    await store.restore(at, chunks);
    expect((await outcomes).map(({ status }) => status)).toEqual(["fulfilled", "fulfilled", "rejected"]);
  });

  it("clears the disk-full error of the unwritten changes that it discards", async () => {
    const [store, { at, chunks }] = [await open("store"), await snapshotOfOther()];
    const write = vi.spyOn(LmdbWriter.prototype, "write");
    onTestFinished(() => write.mockRestore());
    write.mockImplementationOnce((_, done) => queueMicrotask(() => done(diskFull(dir))));
    store.apply(put(1));
    await expect(store.flush()).rejects.toMatchObject({ code: "disk-full" });
    await store.restore(at, chunks);
    expect(store.problem).toBeUndefined();
  });
});

it("a light, steady load is written after forty delays, and its last change after one", async () => {
  const store = await open("light", { writeDelayMs: 500 });
  const write = vi.spyOn(LmdbWriter.prototype, "write");
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] });
  onTestFinished(() => {
    vi.useRealTimers();
    write.mockRestore();
  });
  const changeAndWait = (ms: number) => {
    store.apply([entry(store.applied().index + 1, operation("increment", "counter", "1"))]);
    vi.advanceTimersByTime(ms);
    return write.mock.calls.length;
  };
  expect(Array.from({ length: 200 }, () => changeAndWait(100)).indexOf(1)).toBe(199);
  await store.flush();
  expect(changeAndWait(500)).toBe(2);
});
