/** Writes that wait in memory must look as if they were done, and come before all later ones. */
import { setImmediate } from "node:timers/promises";
import { beforeEach, describe, expect, it, onTestFinished } from "vitest";
import { type Operation, openDatabase } from "../../src/chain/store/database.ts";
import { WriteBehind } from "../../src/chain/store/write-behind.ts";
import { newTempDir } from "../support/temp-dir.ts";
import { FaultyDatabase } from "./support/faulty-database.ts";
import { TestClock } from "./support/node.ts";
import { Random } from "./support/random.ts";

const key = (name) => Buffer.from(name);
const put = (name, value) => ({ type: "put", key: key(name), value: Buffer.from(value) });
const del = (name) => ({ type: "del", key: key(name) });
const later = { durable: false, canWait: true };
const now = { durable: true };

let disk: FaultyDatabase;
let database: WriteBehind;
let clock: TestClock;

beforeEach(async () => {
  const dir = await newTempDir();
  disk = new FaultyDatabase(await openDatabase({ dir }));
  clock = new TestClock();
  database = new WriteBehind(disk, clock);
  onTestFinished(() => disk.close());
});

const text = (value) => value?.toString();
const onDisk = async (...names) => (await disk.getMany(names.map(key))).map(text);
const seen = async (...names) => (await database.getMany(names.map(key))).map(text);

async function scanned(range) {
  const rows = [];
  for await (const batch of database.scan(range)) rows.push(...batch.map(([, value]) => text(value)));
  return rows;
}

describe("a deferred write in the write-behind buffer", () => {
  it("is readable at once, and reaches the disk with the next immediate write", async () => {
    await database.write([put("a", "1"), put("b", "1")], now);
    await database.write([put("a", "2"), del("b"), put("c", "2")], later);
    expect(await onDisk("a", "b", "c")).toEqual(["1", "1", undefined]);
    expect(await seen("a", "b", "c", "d")).toEqual(["2", undefined, "2", undefined]);
    expect([text(database.getSync(key("a"))), await database.get(key("b"))]).toEqual(["2", undefined]);
    await database.write([put("a", "3")], now);
    expect(await onDisk("a", "b", "c")).toEqual(["3", undefined, "2"]);
  });

  it("is visible to a range scan", async () => {
    await database.write([put("a", "1"), put("b", "1")], now);
    await database.write([del("a"), put("c", "2")], later);
    expect(await scanned({ gte: key("a"), lt: key("z") })).toEqual(["1", "2"]);
  });

  it("is visible to range scans while the disk is full, in key order and within their limit", async () => {
    const names = ["b", "d", "f", "h"];
    await database.write(
      names.map((name) => put(name, name)),
      now,
    );
    await database.write([put("a", "A"), put("d", "D"), del("f"), put("g", "G"), put("y", "Y"), put("z", "Z")], later);
    disk.failWrites = new Error("ENOSPC");
    const range = { gte: key("a"), lt: key("z") };
    const all = ["A", "b", "D", "G", "h", "Y"];
    expect(await scanned(range)).toEqual(all);
    expect(await scanned({ ...range, reverse: true })).toEqual(all.toReversed());
    for (let limit = 1; limit < 8; limit++) {
      expect(await scanned({ ...range, limit })).toEqual(all.slice(0, limit));
      expect(await scanned({ ...range, limit, reverse: true })).toEqual(all.toReversed().slice(0, limit));
    }
  });

  it("is flushed after a second without further writes", async () => {
    await database.write([put("a", "1")], later);
    clock.advance(1_000);
    await expect.poll(() => onDisk("a")).toEqual(["1"]);
    await database.write([put("a", "2")], later);
    clock.advance(1_000);
    await expect.poll(() => onDisk("a")).toEqual(["2"]);
  });

  it("is flushed when the database is reopened after a failed flush", async () => {
    await database.write([put("a", "1")], later);
    disk.failWrites = new Error("ENOSPC");
    await expect(database.flush()).rejects.toThrow("ENOSPC");
    disk.failWrites = undefined;
    await database.reopen();
    expect(await onDisk("a")).toEqual(["1"]);
  });

  it("is flushed once many writes are pending", async () => {
    const large = "x".repeat(2 ** 20);
    for (let n = 0; n < 5; n++) await database.write([put(`${n}`, large)], later);
    expect((await onDisk("0", "3", "4")).map((value) => value?.length)).toEqual([2 ** 20, 2 ** 20, undefined]);
  });

  it("is kept when the disk is full, while a write that failed is not", async () => {
    await database.write([put("a", "1"), put("b", "1")], later);
    disk.failWrites = new Error("ENOSPC");
    await expect(database.write([put("b", "2")], now)).rejects.toThrow("ENOSPC");
    // Nothing more may wait, or memory would fill up while the disk is full.
    await expect(database.write([put("b", "3")], later)).rejects.toThrow("ENOSPC");
    expect(await seen("a", "b")).toEqual(["1", "1"]);
    disk.failWrites = undefined;
    await database.reopen();
    await database.write([put("c", "4")], later);
    expect(await onDisk("a", "b", "c")).toEqual(["1", "1", undefined]);
  });

  it("stays readable during a flush, and a newer write to its key wins", async () => {
    await database.write([put("a", "1")], later);
    const flushed = database.flush();
    expect(text(database.getSync(key("a")))).toBe("1");
    await database.write([put("a", "2")], later);
    expect(await seen("a")).toEqual(["2"]);
    await flushed;
    expect(await seen("a")).toEqual(["2"]);
    await database.close();
  });
});

/** A disk in memory that may fill up, and may turn out to have a write that failed. */
class SmallDisk {
  readonly dir = "";
  readonly rows = new Map<string, string>();
  isFull = false;
  /** Writes after one that failed, which LevelDB would lose. */
  lostWrites = 0;
  readonly #random: Random;
  #isTorn = false;
  #late: readonly Operation[] = [];

  constructor(random: Random) {
    this.#random = random;
  }

  /** Whether `rows` may lack a write that is there in the end. */
  get isUnsure(): boolean {
    return this.#isTorn;
  }

  async getMany(keys) {
    const values = keys.map((name) => this.rows.get(text(name)));
    return values.map((value) => (value === undefined ? undefined : Buffer.from(value)));
  }

  async write(operations) {
    await setImmediate();
    if (this.#isTorn) this.lostWrites++;
    if (!this.isFull) return apply(operations, this.rows);
    this.#isTorn = true;
    if (this.#random.chance(0.5)) this.#late = operations;
    throw new Error("ENOSPC");
  }

  async *scan() {
    yield [...this.rows].sort().map(([name, value]) => [key(name), Buffer.from(value)]);
  }

  async reopen() {
    apply(this.#late, this.rows);
    this.#late = [];
    this.#isTorn = false;
  }
}

function apply(operations, rows) {
  for (const operation of operations)
    if (operation.type === "put") rows.set(text(operation.key), text(operation.value));
    else rows.delete(text(operation.key));
}

it("under random failures, reads see every write, and the disk holds the state after some write", async () => {
  const random = new Random(3);
  const names = [..."abcdef"];
  const stateOf = (rows) => names.map((name) => rows.get(name)).join();
  for (let round = 0; round < 100; round++) {
    const small = new SmallDisk(random);
    const behind = new WriteBehind(small as never, clock);
    const rows = new Map<string, string>();
    const states = new Set([stateOf(rows)]);
    for (let step = 0; step < 30; step++) {
      small.isFull = random.chance(0.2);
      if (random.chance(0.2)) await behind.reopen().catch(() => undefined);
      if (random.chance(0.1)) clock.advance(1_000);
      const operations = names
        .filter(() => random.chance(0.4))
        .map((name) => (random.chance(0.7) ? put(name, `${round}.${step}`) : del(name)));
      const isWritten = await behind.write(operations, random.chance(0.5) ? later : now).then(
        () => true,
        () => false,
      );
      if (isWritten) apply(operations, rows);
      states.add(stateOf(rows));
      expect((await behind.getMany(names.map(key))).map(text).join()).toBe(stateOf(rows));
      if (!small.isUnsure) expect(states).toContain(stateOf(small.rows));
      const found = [];
      for await (const batch of behind.scan({ gte: key("a"), lt: key("z") })) found.push(...batch);
      expect(found.map(([name, value]) => [text(name), text(value)])).toEqual([...rows].sort());
    }
    expect(small.lostWrites).toBe(0);
  }
});
