/** Eviction under load, in a group, and the count of bytes that it relies on. */
import { until } from "@coracle/testing";
import * as fc from "fast-check";
import { describe, expect, it, vi } from "vitest";
import { Client } from "../src/client/client.ts";
import { AccessTracker } from "../src/server/eviction/access-tracker.ts";
import { KeySampler } from "../src/server/eviction/sampler.ts";
import { NO_EVICTION } from "../src/server/eviction/settings.ts";
import { workLimitsOf } from "../src/server/work-limits.ts";
import { applyChange, type ShardRecord } from "../src/shards/record.ts";
import { slotOf } from "../src/shards/slot.ts";
import { ROW_BYTES, SizeCounter } from "../src/store/memtable/size-counter.ts";
import type { Store } from "../src/store/store.ts";
import { send, type Words, wordsOf } from "./support/conversation.ts";
import { Group } from "./support/group.ts";
import { type SoloServer, startSolo } from "./support/solo-server.ts";

const KIB = 1024;
const many = <T>(length: number, make: (i: number) => T): T[] => Array.from({ length }, (_, i) => make(i));
const lru = (maxmemory: number) => ({
  eviction: { ...NO_EVICTION, maxmemory, maxmemoryPolicy: "allkeys-lru" as const },
});
const usedBy = ({ server }: Pick<SoloServer, "server">): number => server.eviction.evictor?.usedBytes ?? Number.NaN;

const JOINED = applyChange(undefined, { type: "join", storeId: "s", shard: 0, incarnation: "a" }) as ShardRecord;
const MOVE = { id: "m", from: 0, to: 1, slots: [[0, 8191]], epoch: 2, source: "a", target: "b", begunIn: 2 } as const;
const HANDING_OVER: ShardRecord = { ...JOINED, outgoing: { move: MOVE, stage: "frozen" } };

/** Reads all rows. */
function bytesIn({ ownership }: Store): number {
  const rows = [...ownership.keys.rows({}), ...ownership.space.parts.rows({})];
  return rows.reduce((sum, { key, stored }) => sum + ROW_BYTES + key.length + stored.length, 0);
}

describe("the byte count for maxmemory", () => {
  const members = (key: number, count: number) => many(count, (i) => `${key} member ${i}`);
  const changes = fc
    .tuple(fc.nat(3), fc.integer({ min: 1, max: 700 }), fc.nat(13))
    .map(
      ([key, n, kind]): Words =>
        [
          ["set", `text${key}`, "v".repeat(n * 150), "ex", "1000"],
          ["rpush", `list${key}`, ...members(key, n)],
          ["lpop", `list${key}`, `${n}`],
          ["lset", `list${key}`, "0", "v".repeat(n)],
          ["zadd", `sorted${key}`, ...members(key, n).flatMap((name, i) => [`${(i * n) % 97}`, name])],
          ["zremrangebyrank", `sorted${key}`, "0", `${n}`],
          ["zunionstore", `sorted${key}`, "2", "sorted0", "sorted1"],
          ["hset", `hash${key}`, ...members(key, 2 * n)],
          ["hexpire", `hash${key}`, "1000", "fields", "1", `${key} member 0`],
          ["xadd", `stream${key}`, "maxlen", "3", "*", "f", "v".repeat(n)],
          ["del", `text${key}`, `list${key}`, `hash${key}`],
          ["move", `list${key}`, "1"],
          ["swapdb", "0", "1"],
          [n % 4 === 0 ? "flushall" : "flushdb"],
        ][kind] as Words,
    );

  it("is exact after random writes, including those on a worker thread and those during the initial scan", async () => {
    await using solo = await startSolo({ workLimits: { ...workLimitsOf(), longSteps: 5000 } });
    const { keys, space } = solo.store.ownership;
    for (const commands of await fc.sample(fc.array(changes, { minLength: 20, maxLength: 20 }), { numRuns: 6 })) {
      const tallies = [new SizeCounter(keys), new SizeCounter(space.parts)] as const;
      [keys.sizeCounter, space.parts.sizeCounter] = tallies;
      for (const [i, words] of commands.entries()) {
        await send(solo.server.port, words);
        if (i % 7 === 0) await solo.store.flush();
        for (const sizeCounter of tallies) sizeCounter.advance(sizeCounter === keys.sizeCounter ? 1 : 100);
      }
      for (const sizeCounter of tallies) sizeCounter.advance(Number.POSITIVE_INFINITY);
      expect(tallies[0].bytes + tallies[1].bytes).toBe(bytesIn(solo.store));
    }
  });
});

describe("the table of key accesses for LRU and LFU", () => {
  it("stays within its memory limit by dropping the least recently used keys", () => {
    const accesses = new AccessTracker(256 * KIB, () => 1000);
    const idOf = (i: number): number => Math.imul(i, 0x9e3779b1);
    for (let i = 0; i < 100_000; i++) accesses.set(idOf(i));
    expect(accesses.sizeBytes).toBeLessThanOrEqual(256 * KIB);
    const known = (from: number): number => many(1000, (i) => accesses.rankOf(idOf(from + i))).filter(Boolean).length;
    expect([known(0), known(99_000)]).toEqual([0, 1000]);
  });

  it("decays a key's LFU counter by one per idle minute", () => {
    let now = 60_000;
    const accesses = new AccessTracker(KIB, () => now);
    accesses.set(1, { frequency: 20 });
    now += 3 * 60_000;
    expect(accesses.of(1)).toEqual({ idleMs: 180_000, frequency: 17 });
  });
});

describe("eviction", () => {
  it("keeps up with continuous writers, and spares hot keys", async () => {
    await using solo = await startSolo(lru(512 * KIB));
    const { port } = solo.server;
    const hot = many(200, (i) => `a-hot:${i}`);
    let peakBytes = 0;
    const listener = solo.store.onChange;
    solo.store.onChange = (...change) => {
      peakBytes = Math.max(peakBytes, usedBy(solo));
      listener?.(...change);
    };
    await send(port, ...hot.map((key) => ["set", key, "v"]));
    for (let round = 0; round < 12; round++) {
      const writes = (writer: number) => many(200, (i) => ["set", `new:${round}:${writer}:${i}`, "v".repeat(100)]);
      await Promise.all(many(4, (writer) => send(port, ["mget", ...hot], ...writes(writer))));
    }
    // Each write of 15 times the others' size needs as many evictions.
    await send(port, ...many(20, (i) => ["set", `wide:${i}`, "v".repeat(2000)]));
    expect(await send(port, ["exists", ...hot])).toEqual([":200"]);
    // The bound, and one batch of writes.
    expect(peakBytes).toBeLessThan((512 + 128) * KIB);
    expect(peakBytes).toBeGreaterThan(0);
    await until(() => usedBy(solo) <= 512 * KIB);
    expect(usedBy(solo)).toBeGreaterThan(500 * KIB);
  });

  it("throttles writers whose values each need several batches of evictions", async () => {
    await using solo = await startSolo(lru(1024 * KIB));
    const small = (from: number): Words => ["mset", ...many(10_000, (i) => [`${from + i}`, "v"]).flat()];
    await send(solo.server.port, ...[0, 10_000, 20_000, 30_000].map(small));
    for (const key of ["a", "b", "c"]) {
      expect(await send(solo.server.port, ["set", key, "v".repeat(250 * KIB)])).toEqual(["+OK"]);
      expect(usedBy(solo)).toBeLessThan((1024 + 260) * KIB);
    }
  });

  it("frees a large collection incrementally, and evicts no other key meanwhile", async () => {
    await using solo = await startSolo(lru(1024 * KIB));
    const { port } = solo.server;
    await send(
      port,
      ["sadd", "large", ...many(10_000, (i) => `member ${i}`)],
      ...many(100, (i) => ["set", `${i}`, "v"]),
    );
    const before = solo.log.entries;
    await send(port, wordsOf("config set maxmemory 10kb"));
    await until(() => usedBy(solo) <= 10 * KIB);
    expect(await send(port, ["exists", "large"], ["dbsize"])).toEqual([":0", ":100"]);
    expect(solo.log.entries - before).toBeGreaterThan(4);
  });

  it("finds volatile keys in all databases, including those written before maxmemory was set", async () => {
    await using solo = await startSolo();
    const inEach = (make: (i: number) => Words, count: number) =>
      send(solo.server.port, ...["0", "3", "15"].flatMap((database) => [["select", database], ...many(count, make)]));
    await inEach((i) => ["set", `key:${i}`, "v".repeat(50), ...(i % 10 === 0 ? [] : ["ex", "100000"])], 1000);
    await solo.store.flush();
    await send(solo.server.port, wordsOf("config set maxmemory 1gb maxmemory-policy volatile-lru"));
    await until(() => solo.server.eviction.evictor?.isCounting === false);
    await inEach(() => ["mget", ...many(50, (i) => `key:${10 * i + 1}`)], 1);
    const bound = Math.floor(usedBy(solo) * 0.6);
    await send(solo.server.port, ["config", "set", "maxmemory", `${bound}`]);
    await until(() => usedBy(solo) <= bound);
    const spared = [...many(50, (i) => `key:${10 * i + 1}`), ...many(100, (i) => `key:${10 * i}`)];
    expect(await inEach(() => ["exists", ...spared], 1)).toEqual(many(3, () => ["+OK", ":150"]).flat());
    expect(solo.store.count().size).toBeGreaterThan(1750);
  });

  it("finds volatile keys among many hashes in which only fields expire, before it replies OOM", async () => {
    await using solo = await startSolo();
    const run = (...lines: string[]) => send(solo.server.port, ...lines.map(wordsOf));
    await run(...many(2200, (i) => [`hset ${i} f v`, `hexpire ${i} 5000 fields 1 f`]).flat());
    // The sample misses the key, as it mostly does in a large store.
    using _drawn = vi.spyOn(KeySampler.prototype, "draw").mockReturnValue([]);
    using _first = vi.spyOn(KeySampler.prototype, "first").mockReturnValue([]);
    await run("set late v ex 9000", "config set maxmemory 1 maxmemory-policy volatile-ttl");
    const full = () => until(() => solo.server.eviction.evictor?.isFull);
    await full();
    expect(await run("exists late", "dbsize")).toEqual([":0", ":2200"]);
    // This one is listed before the hashes that were passed.
    await run("expire 1 1000");
    await full();
    expect(await run("exists 1", "set a 1")).toEqual([":0", expect.stringMatching(/^-OOM/)]);
  });

  it("skips thousands of volatile keys of a migrating slot, and evicts them if the migration is aborted", async () => {
    await using solo = await startSolo();
    const run = (...lines: string[]) => send(solo.server.port, ...lines.map(wordsOf));
    await run(...many(4200, (i) => `set {b}${i} v ex 5000`), "set {a} v ex 9000");
    await run("config set maxmemory-policy volatile-ttl");
    solo.store.ownership.write(HANDING_OVER);
    // CONFIG SET would end the freeze.
    solo.server.eviction.set("maxmemory", "1");
    await until(() => solo.server.eviction.evictor?.isFull);
    expect([await run("exists {a}"), solo.store.ownership.keys.size]).toEqual([[":0"], 4200]);
    solo.store.ownership.write(JOINED);
    await run("del {a}");
    await until(() => solo.store.ownership.keys.size < 4200);
  });

  it("recounts the used bytes after a restore, which maxmemory does not block", async () => {
    await using solo = await startSolo({ eviction: { ...NO_EVICTION, maxmemory: 10 } });
    await using client = await Client.open(solo.target);
    await client.call("set", "before", "v".repeat(1000));
    const [id] = (await client.call("replacement", "begin")) as [Uint8Array];
    await client.call("replacement", "do", id, "0", "3", "set", "key", "value");
    await client.call("replacement", "finish", id, "1");
    await until(() => solo.server.eviction.evictor?.isCounting === false);
    expect(usedBy(solo)).toBe(3 + 5 + 17);
  });

  it("spares the keys of migrating slots", async () => {
    await using solo = await startSolo(lru(1024 * KIB));
    const keys = many(200, (i) => `key:${i}`);
    await send(solo.server.port, ...keys.map((key) => ["set", key, "v"]));
    solo.store.ownership.write(HANDING_OVER);
    solo.server.eviction.set("maxmemory", "1");
    await until(() => solo.server.eviction.evictor?.isFull);
    const left = [...solo.store.ownership.keys.rows({})].map(({ key }) => String(key));
    expect(left).toEqual(keys.filter((key) => slotOf(Buffer.from(key)) <= 8191).sort());
    expect(solo.store.ownership.record?.outgoing?.stage).toBe("frozen");
  });

  it("does not answer OOM for a key of another shard", async () => {
    await using solo = await startSolo({ eviction: { ...NO_EVICTION, maxmemory: 1 } });
    const joined = applyChange(undefined, { type: "join", storeId: "s", shard: 1, incarnation: "a" });
    solo.store.ownership.write(joined as ShardRecord);
    expect(solo.server.eviction.evictor?.isFull).toBe(true);
    expect(await send(solo.server.port, ["set", "key", "v"])).toEqual([
      expect.stringContaining("is not served by this"),
    ]);
  });

  it("leaves all members with the same keys, and continues after a failover", async () => {
    await using group = await Group.create("--maxmemory", "64kb", "--maxmemory-policy", "allkeys-lru");
    group.leaseMs = 30_000;
    for (const id of ["kv-0", "kv-1", "kv-2"]) await group.start(id);
    const keysOf = ({ ownership }: Store): string => [...ownership.keys.rows({})].map(({ key }) => key).join();
    for (const prefix of ["first", "second"]) {
      const primary = await group.primary();
      const { log, store, server } = primary.replica;
      await until(() => log.status().inSync.length >= group.members.length);
      for (let part = 0; part < 10; part++)
        await send(server.port, ...many(100, (i) => ["set", `${prefix}:${part}:${i}`, "v".repeat(100)]));
      await until(() => usedBy(primary.replica) <= 64 * KIB);
      await until(() => group.members.every(({ replica }) => keysOf(replica.store) === keysOf(store)));
      expect(group.members.map(({ replica }) => usedBy(replica))).toEqual(group.members.map(() => bytesIn(store)));
      expect(await send(server.port, ["exists", ...many(100, (i) => `${prefix}:9:${i}`)])).toEqual([":100"]);
      expect(server.stats.evictedKeys).toBeGreaterThan(400);
      await primary.stop();
    }
  });
});
