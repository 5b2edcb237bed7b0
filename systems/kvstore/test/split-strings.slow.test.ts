/** Long strings give the same replies in both layouts, cost what a command touches, and survive every kind of copy. */
import { testSeed, until } from "@coracle/testing";
import { describe, expect, it, onTestFinished } from "vitest";
import { backup } from "../src/backup/backup.ts";
import { restore } from "../src/backup/restore.ts";
import { Client } from "../src/client/client.ts";
import { ReplyError } from "../src/reply.ts";
import { findCommand, queriesWith } from "../src/server/commands/commands.ts";
import { ScanCursors } from "../src/server/cursors.ts";
import { operation, runOperation } from "../src/store/apply/operations.ts";
import { collectionIdIn, isSplitString } from "../src/store/collections/head.ts";
import { CollectionParts, isSystemRow } from "../src/store/collections/parts.ts";
import { PIECES_TABLE } from "../src/store/collections/strings.ts";
import { encodeEntry } from "../src/store/encoding/entry.ts";
import { hasSplitStrings } from "../src/store/format-mark.ts";
import { metered, NO_LIMITS, WorkMeter } from "../src/store/meter.ts";
import { openStore, type Store } from "../src/store/store.ts";
import { SPLIT_STRINGS_VERSION } from "../src/store/versions.ts";
import { tempDir } from "./support/fixtures.ts";
import { redis74, startRedis74 } from "./support/redis-server.ts";
import { seededRandom } from "./support/seeded-random.ts";
import { callOn, ShardedStore } from "./support/shards.ts";
import { startSolo } from "./support/solo-server.ts";
import { brief, KEYS, noise, randomStep } from "./support/string-model.ts";
import { operationOf } from "./support/workloads.ts";

const ROUNDS = Number(process.env.STRING_ROUNDS ?? 20);
const LONG = noise(1_030_000);
const query = queriesWith(new ScanCursors(), NO_LIMITS);
const targetAt = (port: number) => ({ host: "127.0.0.1", port, timeoutMs: 60_000 });
const isSplit = (store: Store, key: string) => isSplitString(store.reader().get(Buffer.from(key)) as Buffer);
const countPieces = (store: Store) => [...store.reader().parts.range({})].filter(({ key }) => !isSystemRow(key)).length;

async function start(...options: Parameters<typeof startSolo>) {
  const solo = await startSolo(...options);
  const client = await Client.open(solo.target);
  onTestFinished(async () => {
    await client[Symbol.asyncDispose]();
    await solo[Symbol.asyncDispose]();
  });
  const apply = (...words: Parameters<typeof operation>) =>
    solo.log.propose(encodeEntry(Date.now(), [operation(...words)]));
  return { ...solo, client, apply };
}

function digestOf(store: Store, cursor?: string): string {
  const { digest, next } = store.digest(cursor);
  return digest + (next ? digestOf(store, next) : "");
}

/** Every other round is a transaction, whose replies must not show its later writes. */
async function followModel(client: Client, afterRound = async (_round: number) => {}): Promise<void> {
  const [values, random] = [new Map<string, Buffer>(), seededRandom(testSeed)];
  for (let round = 0; round < ROUNDS; round++) {
    const steps = Array.from({ length: 20 }, () => randomStep(values, random));
    steps.push([["MGET", ...KEYS], KEYS.map((key) => values.get(key) ?? null)]);
    const commands = steps.map(([words]) => words);
    const replies =
      round % 2 ? (await client.callEach([["MULTI"], ...commands, ["EXEC"]])).at(-1) : await client.callEach(commands);
    expect(brief(commands.map((words, i) => [words, replies[i]])), `seed ${testSeed}`).toEqual(brief(steps));
    await afterRound(round);
  }
}

describe("random commands give the replies of plain Buffers", () => {
  it.skipIf(!redis74())("in a real Redis", async () => {
    await using redis = await startRedis74();
    await using client = await Client.open(targetAt(redis.port));
    await followModel(client);
  });

  it("with SPLIT_STRINGS=false, which keeps the format", async () => {
    const { client, store } = await start({ splitStrings: false });
    await followModel(client);
    expect(hasSplitStrings(store.reader().parts)).toBe(false);
  });

  it.each(["0", "3"])("in pieces in database %s; a replica has the same rows, and none is leaked", async (database) => {
    const { client, store, apply } = await start();
    const replica = await openStore({ dir: tempDir(), query });
    onTestFinished(() => replica.close());
    const applyHere = store.apply.bind(store);
    store.apply = (entries) => replica.apply(entries) && applyHere(entries);
    await client.call("SELECT", database);
    await followModel(client, async (round) => (round % 7 === 3 ? store.flush() : undefined));
    expect(countPieces(store)).toBeGreaterThan(0);
    await client.call("SET", "last", "entry");
    expect(digestOf(replica)).toBe(digestOf(store));
    store.apply = applyHere;
    const { at, chunks } = await store.snapshot();
    await replica.restore(at, chunks);
    expect(digestOf(replica)).toBe(digestOf(store));
    await replica.scrub(async () => {});
    await client.call("DEL", ...KEYS);
    while (store.nextReap() === 0) await apply("reap", "1000");
    expect(countPieces(store)).toBe(0);
  });
});

it("a command on a part of 4 MB reads and writes a few pieces at most, and notices a lost one", async () => {
  const { client, store, apply } = await start();
  await apply("split");
  await client.call("SET", "k", Buffer.alloc(4_000_000));
  const run = (line: string, space = store.scratch(Date.now())) => {
    const words = line.split(" ");
    return runOperation(
      space,
      operationOf(findCommand(words[0]).kind === "read" ? ["!query", ...words] : words, space.now),
      query,
    );
  };
  const lines =
    `exists k; type k; ttl k; strlen k; getrange k 3000000 3000100; getbit k 9999999; bitcount k -9 -1; scan 0
    bitpos k 0; append k x; setrange k 2000000 x; setbit k 9999999 1; bitfield k incrby u8 #99999 1; expire k 99
    rename k j; move k 1; del k; setnx k v; object encoding k; get k`.split(/\s*[;\n]\s*/);
  const costly = lines.filter((line) => {
    const meter = new WorkMeter(NO_LIMITS);
    expect(
      metered(meter, () => run(line)),
      line,
    ).not.toBeInstanceOf(ReplyError);
    return meter.steps > 150;
  });
  expect(costly).toEqual(["get k"]);
  expect(await client.call("MEMORY", "USAGE", "k")).toBeCloseTo(4_000_000, -3);
  const damaged = store.scratch(Date.now());
  new CollectionParts(damaged.parts, collectionIdIn(damaged.get(Buffer.from("k")))).remove(PIECES_TABLE, 0);
  for (const line of ["getbit k 0", "setrange k 0 x"]) expect(run(line, damaged)).toBeInstanceOf(ReplyError);
});

it("other commands take a split string for a string", async () => {
  const repliesOf = async (splits: boolean) => {
    const { client, store, apply } = await start({ splitStrings: false });
    await client.call("MSET", "k", LONG, "f", `1.${"0".repeat(4500)}`, "short", "abc");
    if (splits) await apply("split", "k", "f");
    expect([isSplit(store, "k"), isSplit(store, "f")]).toEqual([splits, splits]);
    const lines = `type k; object encoding k; dump k; incr k; incrbyfloat k 1; incrbyfloat f 1; lcs k short; pfadd k a
      pfcount k; hget k f; lpush k a; sadd k a; zcard k; xlen k; sort k; zunion 1 k; rpush l k; sort l by nosort get *
      scan 0 type string; readrange k l; move k 2; flushdb; select 2; get k`.split(/\s*[;\n]\s*/);
    return brief(await client.callEach(lines.map((line) => line.split(" "))));
  };
  expect(await repliesOf(true)).toEqual(await repliesOf(false));
});

it.each([
  ["script", [["EVAL", "redis.call('setbit', KEYS[1], 80000, 1)", "1", "k"]]],
  ["transaction", [["MULTI"], ["SETBIT", "k", "80000", "1"], ["BITCOUNT", "k"], ["EXEC"]]],
])("a bitmap that only a %s has used is split too", async (_, commands) => {
  const { client, store } = await start();
  await client.callAll(commands);
  await until(() => isSplit(store, "k"), "the split");
});

it.each([
  ["a transaction", 20_000, []],
  ["a transaction that is not tried on the serving thread", 500, []],
  ["a planned transaction", 20_000, [["BLPOP", "list", "0"]]],
])("%s fills the first bitmap of a store without copying it for each bit", async (_, longSteps, more) => {
  const { client } = await start({ workLimits: { ...NO_LIMITS, maxSteps: 100_000, longSteps } });
  const bits = Array.from({ length: 200 }, (_, i) => ["SETBIT", "k", `${8_000_000 - i}`, "1"]);
  await client.callAll([["MULTI"], ...bits, ...more, ["EXEC"]]);
  expect(await client.call("BITCOUNT", "k", "-99", "-1")).toBe(200);
});

it("a whole string is split once it is often read in parts, and WATCH sees no change", async () => {
  const { client, store } = await start();
  await client.callAll([
    ["SET", "k", LONG.subarray(0, 99_000), "EX", "9000"],
    ["WATCH", "k"],
  ]);
  for (const name of ["GET", "GET", "GET", "EXISTS", "GET"]) await client.call(name, "k");
  expect(hasSplitStrings(store.reader().parts)).toBe(false);
  for (const name of ["STRLEN", "TTL"]) await client.call(name, "k");
  await until(() => isSplit(store, "k"), "the split");
  expect((await client.callAll([["MULTI"], ["PERSIST", "k"], ["EXEC"]])).at(-1)).toEqual([1]);
});

it.each([
  ["is older", { state: "streaming", commandsVersion: SPLIT_STRINGS_VERSION - 1 }],
  ["has not told its version", { state: "connecting", commandsVersion: 0 }],
])("while a member %s, strings stay whole and a backup with pieces is refused", async (_, replica) => {
  const [upgraded, { client, store, log, target }, dir] = [await start(), await start(), tempDir()];
  log.become({ replicas: [{ id: "solo-1", ...replica }] });
  for (const one of [upgraded.client, client]) for (const name of ["SET", "APPEND"]) await one.call(name, "k", LONG);
  await backup({ target: upgraded.target, dir, keep: 1 });
  await expect(restore({ target, path: dir, from: "latest", replace: true })).rejects.toThrow("solo-1");
  expect([isSplit(upgraded.store, "k"), isSplit(store, "k")]).toEqual([true, false]);
});

it.each([
  ["a backup of whole strings", false, {}],
  ["a backup of split strings", true, {}],
  ["a dump", true, { format: "rdb" }],
])("%s is restored and verified", async (_, splitStrings, options) => {
  const [source, { client, target }] = [await start({ splitStrings }), await start()];
  for (const key of ["a", "b"]) await source.client.call("SET", key, LONG);
  expect(isSplit(source.store, "b")).toBe(splitStrings);
  const { file } = await backup({ target: source.target, dir: tempDir(), keep: 1, ...options });
  expect((await restore({ target, path: file, from: "latest", replace: false })).verified).toBe(2);
  expect(brief(await client.call("MGET", "a", "b"))).toEqual(brief([LONG, LONG]));
});

it("a restore leaves out the pieces of expired keys", async () => {
  const { client, store, target, apply } = await start();
  await apply("split");
  await client.callAll([
    ["SET", "k", LONG, "EX", "100"],
    ["SET", "stays", "v"],
  ]);
  const { file } = await backup({ target, dir: tempDir(), keep: 1 });
  await restore({ target, path: file, from: "latest", replace: true, now: () => Date.now() + 200_000 });
  expect(countPieces(store)).toBe(0);
});

it("eviction counts the pieces", async () => {
  const { client } = await start({
    eviction: { maxmemory: 6_000_000, maxmemoryPolicy: "allkeys-lru", maxmemorySamples: 5 },
  });
  for (let i = 0; i < 12; i++) await client.call("SET", `k${i}`, LONG);
  await expect.poll(() => client.call("DBSIZE")).toBeLessThanOrEqual(5);
  expect(await client.call("DBSIZE")).toBeGreaterThanOrEqual(4);
});

it("under noeviction, DEL makes room for the very next write, if it frees enough", async () => {
  const { client, store, apply } = await start({
    eviction: { maxmemory: 1_500_000, maxmemoryPolicy: "noeviction", maxmemorySamples: 5 },
  });
  await apply("split");
  await client.call("SETRANGE", "small", "9000", "x");
  await client.call("MSET", "a", LONG, "b", LONG);
  await client.call("DEL", "small");
  await expect(client.call("SET", "k", "v")).rejects.toThrow("OOM");
  await expect.poll(() => store.nextReap()).toBeUndefined();
  await client.call("DEL", "b");
  await client.call("SET", "k", "v");
  expect(await client.call("EXISTS", "a", "k")).toBe(2);
});

it("split strings move only to a shard that knows them, and go through a backup of all shards", async () => {
  await using shards = await ShardedStore.create({ shards: 2 });
  const [first, second] = [await shards.primary(0), await shards.primary(1)];
  for (const key of KEYS) await callOn(first, "SET", key, Buffer.concat([LONG, Buffer.from(key)]));
  const status = second.replica.log.status.bind(second.replica.log);
  const older = { id: "older", state: "streaming", commandsVersion: SPLIT_STRINGS_VERSION - 1 };
  second.replica.log.status = () => ({ ...status(), replicas: [older] });
  shards.want(2);
  await until(() => first.replica.shards.progress().waitsFor.join().includes("split strings"), "the refusal");
  second.replica.log.status = status;
  await shards.balanced();
  expect([isSplit(second.replica.store, "a"), hasSplitStrings(second.replica.store.reader().parts)]).toEqual([
    true,
    true,
  ]);
  const target = targetAt(first.replica.server.port);
  const { file } = await backup({ target, dir: tempDir(), keep: 1 });
  expect((await restore({ target, path: file, from: "latest", replace: true })).verified).toBe(KEYS.length);
  expect(hasSplitStrings(second.replica.store.reader().parts)).toBe(true);
  for (const key of KEYS)
    expect(brief(await callOn(await shards.ownerOf(key), "GET", key))).toBe(
      brief(Buffer.concat([LONG, Buffer.from(key)])),
    );
});
