/** The steps of a move on two real stores, one at a time, with whatever clients may do between them. */
import { Random } from "@coracle/sim";
import { testSeed, until } from "@coracle/testing";
import { expect, it, vi } from "vitest";
import { Client } from "../src/client/client.ts";
import { workLimitsOf } from "../src/server/work-limits.ts";
import type { Move, RecordChange } from "../src/shards/record.ts";
import { SLOTS, slotOf } from "../src/shards/slot.ts";
import { operation } from "../src/store/apply/operations.ts";
import { collectionIdIn } from "../src/store/collections/head.ts";
import { collectionIdOf, firstCollectionFrom, isSystemRow } from "../src/store/collections/parts.ts";
import { uint48Bytes } from "../src/store/encoding/bytes.ts";
import { encodeEntry, type Operation } from "../src/store/encoding/entry.ts";
import { expiryIn } from "../src/store/encoding/value.ts";
import { LmdbTable } from "../src/store/lmdb/lmdb-table.ts";
import { SlotCopy } from "../src/store/slots/copy.ts";
import { startSweep } from "../src/store/slots/sweep.ts";
import { decodeSnapshot } from "../src/store/snapshot.ts";
import { startSolo } from "./support/solo-server.ts";

/** The upper half of the slots moves. */
const moves = (key: string): boolean => slotOf(Buffer.from(key)) >= SLOTS / 2;
const [LEAVING, STAYING] = ["{a}", "{b}"];
const count = (length: number, prefix: string): string[] => Array.from({ length }, (_, i) => prefix + i);

async function startShard(shard: number, longSteps = 100_000, isSwapped = false) {
  const solo = await startSolo({ workLimits: { ...workLimitsOf(), longSteps } });
  const client = await Client.open(solo.target);
  const { ownership } = solo.store;
  const run = async (one: Operation, now = Date.now()) =>
    ((await solo.log.propose(encodeEntry(now, [one]))) as unknown[])[0];
  const change = async (wanted: RecordChange, rows: Uint8Array = Buffer.alloc(0)) =>
    run(operation("slots", JSON.stringify(wanted), rows));
  if (isSwapped) for (const step of [operation("swap", "0", "1"), operation("split")]) await run(step);
  await change({ type: "join", storeId: "store", shard, incarnation: `shard-${shard}` });
  const sweep = async () => {
    for (const next = startSweep(ownership); ownership.record?.hasLeftovers;) {
      const { keys, isLast } = next();
      await change({ type: "sweep", version: ownership.record.version, isLast }, keys);
    }
    while (solo.store.nextReap() === 0) await run(operation("reap", "5000"));
  };
  const stop = async () => {
    await client[Symbol.asyncDispose]();
    await solo[Symbol.asyncDispose]();
  };
  return { ...solo, ownership, client, run, change, sweep, [Symbol.asyncDispose]: stop };
}

type Shard = Awaited<ReturnType<typeof startShard>>;

async function begin(source: Shard, target: Shard) {
  const version = source.ownership.record?.version ?? 0;
  await source.change({ type: "begin", id: "m", version, count: SLOTS / 2, to: 1, target: "shard-1" });
  const move = source.ownership.record?.outgoing?.move as Move;
  const copy = new SlotCopy(source.ownership, move.slots, true);
  let batch = 0;
  const send = async (isFrozen = false) => {
    const rows = copy.next(isFrozen);
    const isLast = isFrozen && copy.isDrained;
    expect(await target.change({ type: "stage", move, batch: batch++, isLast }, rows)).toBe(1);
  };
  const seal = async () => {
    while (!copy.isCaughtUp) await send();
    await source.change({ type: "freeze", id: "m" });
    while (!target.ownership.record?.incoming?.isSealed) await send(true);
    copy.stop();
  };
  const release = () =>
    source.change({
      type: "release",
      id: "m",
      keys: target.ownership.record?.hiddenKeys ?? 0,
      bytes: target.ownership.record?.hiddenBytes ?? 0,
    });
  const handOver = async () => {
    await release();
    await target.change({ type: "accept", id: "m" });
    await source.change({ type: "finish", id: "m" });
  };
  return { copy, send, seal, release, handOver };
}

/** The stored rows of the keys that move, without the ids of collections. */
function rowsOf({ ownership }: Shard): Map<string, string> {
  const found = new Map<string, string>();
  for (const { key, stored } of ownership.keys.rows({})) {
    if (!moves(String(key))) continue;
    const id = collectionIdIn(stored);
    const hex = stored.toString("hex");
    if (id === undefined) found.set(String(key), hex);
    else {
      const parts = ownership.space.parts.rows({ start: uint48Bytes(id), end: uint48Bytes(id + 1) });
      const texts = Array.from(parts, (part) => part.key.toString("hex", 6) + part.stored.toString("hex"));
      found.set(
        String(key),
        `${expiryIn(stored)} ${hex.slice(hex.indexOf(uint48Bytes(id).toString("hex")) + 12)} ${texts}`,
      );
    }
  }
  return found;
}

function orphansIn({ ownership }: Shard): number {
  const ids = new Set(Array.from(ownership.keys.rows({}), ({ stored }) => collectionIdIn(stored)));
  return [...ownership.space.parts.rows({})].filter(({ key }) => !isSystemRow(key) && !ids.has(collectionIdOf(key)))
    .length;
}

function randomWrite(random: Random): string[] {
  const tag = random.chance(0.8) ? LEAVING : STAYING;
  const name = (type: string): string => `${tag}${type}${random.int(3)}`;
  const type = random.pick(["hash", "list", "zset", "set", "stream"]);
  const items = (length: number): string[] => Array.from({ length }, () => `item-${random.int(6000)}`);
  const pairs = (length: number): string[] => items(length).flatMap((item) => [String(random.int(1000)), item]);
  const writes: (() => string[])[] = [
    () => ["SET", `key-${random.int(9000)}`, `${random.int(100)}`, "EX", "9000"],
    () => ["DEL", `key-${random.int(9000)}`],
    () => ["HSET", name("hash"), ...pairs(300).reverse()],
    () => ["HDEL", name("hash"), ...items(100)],
    () => ["HEXPIRE", name("hash"), "9000", "FIELDS", "50", ...items(50)],
    () => ["RPUSH", name("list"), ...items(500)],
    () => ["LPOP", name("list"), "100"],
    () => ["ZADD", name("zset"), ...pairs(300)],
    () => ["SADD", name("set"), ...items(400)],
    () => ["SUNIONSTORE", name("set"), name("set"), name("set")],
    () => ["XADD", name("stream"), "*", "field", "value"],
    () => ["XREADGROUP", "GROUP", "g", `c${random.int(3)}`, "COUNT", "1", "STREAMS", name("stream"), ">"],
    () => ["XGROUP", "CREATE", name("stream"), "g", "0", "MKSTREAM"],
    () => ["RENAME", name(type), name(type)],
    () => ["COPY", name(type), name(type), "REPLACE"],
    () => [random.pick(["PERSIST", "PERSIST", "DEL"]), name(type)],
    () => ["EXPIRE", name(type), "9000"],
  ];
  return random.pick(writes)();
}

it("a slot migration copies the source's rows exactly, despite random writes between its batches", async () => {
  await using source = await startShard(0, 9000);
  await using target = await startShard(1);
  const random = new Random(testSeed);
  const write = (length: number) =>
    source.client.callAll(Array.from({ length }, () => randomWrite(random))).catch(() => {});
  await source.client.callAll(count(9000, "key-").map((key) => ["SET", key, "v"]));
  await source.client.call("SET", `${LEAVING}long`, Buffer.alloc(1_300_000, "0123456789"));
  await source.client.call("RPUSH", `${LEAVING}long items`, "first", Buffer.alloc(700_000, "abc"), "last");
  await source.client.call("HSET", `${LEAVING}hash0`, ...count(5000, "item-").flatMap((item) => [item, "1"]));
  await source.client.call("ZADD", `${LEAVING}zset0`, ...count(1500, "item-").flatMap((item) => ["1", item]));
  await write(20);
  const move = await begin(source, target);
  for (let batches = 0; batches < 12; batches++) {
    await move.send();
    await write(random.int(16));
  }
  // So many arguments are prepared on another thread.
  await source.client.call("SADD", `${LEAVING}wide`, ...count(300, "item-"));
  await move.send();
  await source.client.call("SADD", `${LEAVING}wide`, ...count(3100, "more-"));
  await move.seal();
  const rows = rowsOf(source);
  const size = (await source.client.call("DBSIZE")) as number;
  await move.handOver();
  const arrived = rowsOf(target);
  expect([...rows.keys()].filter((key) => rows.get(key) !== arrived.get(key))).toEqual([]);
  expect([arrived.size, await target.client.call("DBSIZE")]).toEqual([rows.size, rows.size]);
  expect(await source.client.call("DBSIZE")).toBe(size - rows.size);
  await Promise.all([source.sweep(), target.sweep()]);
  expect([rowsOf(source).size, orphansIn(source), orphansIn(target)]).toEqual([0, 0, 0]);
  expect(await source.client.call("DBSIZE")).toBe(size - rows.size);
}, 240_000);

it("a slot migration is not caught up while a large collection renamed mid-copy is still unsent", async () => {
  await using source = await startShard(0);
  await using target = await startShard(1);
  await source.client.call("SADD", `${LEAVING}set`, ...count(10_000, "item-"));
  const move = await begin(source, target);
  while (!move.copy.isCaughtUp) await move.send();
  await source.client.call("RENAME", `${LEAVING}set`, `${LEAVING}renamed`);
  await move.send();
  expect(move.copy.isCaughtUp).toBe(false);
  await move.seal();
  await move.handOver();
  expect(await target.client.call("SCARD", `${LEAVING}renamed`)).toBe(10_000);
});

async function backupOf({ store }: Shard) {
  const found = { keys: [] as string[], owners: new Set<number>(), claims: [] as unknown };
  for await (const part of decodeSnapshot((await store.backup()).chunks)) {
    if ("header" in part) found.claims = part.header.slots?.claims;
    if ("rows" in part) found.keys.push(...part.rows.map(({ key }) => String(key)));
    if ("parts" in part) for (const { key } of part.parts) if (!isSystemRow(key)) found.owners.add(collectionIdOf(key));
  }
  return { ...found, owners: found.owners.size };
}

const BOTH_LAYOUTS = [false, true];

it.each(BOTH_LAYOUTS)("a migrating key is visible only in its slot's shard (after SWAPDB: %s)", async (isSwapped) => {
  await using source = await startShard(0, undefined, isSwapped);
  await using target = await startShard(1, undefined, isSwapped);
  await source.client.call("XADD", LEAVING, "*", "f", "v");
  await source.client.call("XADD", STAYING, "*", "f", "v");
  const changed: unknown[] = [];
  const shown = async (shard: Shard) => [
    String(await shard.client.call("KEYS", "*")),
    await shard.client.call("DBSIZE"),
  ];
  const move = await begin(source, target);
  source.store.onChange = (key) => changed.push(key);
  target.store.onChange = (key) => changed.push(key);
  await move.seal();
  expect([await shown(source), await shown(target)]).toEqual([
    ["{a},{b}", 2],
    ["", 0],
  ]);
  expect(await source.client.call("XLEN", LEAVING)).toBe(1);
  expect(await target.client.call("RANDOMKEY")).toBeNull();
  expect(await backupOf(target)).toEqual({ keys: [], owners: 0, claims: [] });
  await expect(target.client.call("XLEN", LEAVING)).rejects.toThrow(/^TRYAGAIN slot 15495/);
  await move.handOver();
  expect([await shown(source), await shown(target)]).toEqual([
    [STAYING, 1],
    [LEAVING, 1],
  ]);
  const claims = [{ first: 0, last: 8191, shard: 0, epoch: 1 }];
  expect(await backupOf(source)).toEqual({ keys: [STAYING], owners: 1, claims });
  for (const words of [
    ["XLEN", LEAVING],
    ["SET", LEAVING, "late"],
    ["DEL", LEAVING],
  ])
    await expect(source.client.call(...words)).rejects.toThrow(/^TRYAGAIN slot 15495/);
  await source.sweep();
  expect([changed, source.ownership.rows.size]).toEqual([[], 1]);
});

it.each(BOTH_LAYOUTS)("a key that loses its TTL while it migrates stays (after SWAPDB: %s)", async (isSwapped) => {
  await using source = await startShard(0, undefined, isSwapped);
  await using target = await startShard(1, undefined, isSwapped);
  await source.client.call("XADD", LEAVING, "*", "f", "v");
  await source.client.call("EXPIRE", LEAVING, "1000");
  const move = await begin(source, target);
  await move.send();
  await source.client.call("PERSIST", LEAVING);
  expect(target.store.nextReap()).toBeUndefined();
  await target.run(operation("reap", "10"), Date.now() + 2_000_000);
  await move.seal();
  await move.handOver();
  expect(await target.client.call("XLEN", LEAVING)).toBe(1);
});

it("a slot migration is aborted if a write reaches a frozen slot", async () => {
  await using source = await startShard(0);
  await using target = await startShard(1);
  const move = await begin(source, target);
  await move.seal();
  await source.client.call("SET", STAYING, "other slots go on");
  expect(source.ownership.record?.outgoing?.stage).toBe("frozen");
  await source.client.call("SET", LEAVING, "kept");
  expect(await move.release()).toBe(0);
  expect(String(await source.client.call("GET", LEAVING))).toBe("kept");
});

it("a frozen slot migration is aborted if an ACL user changes, so the target keeps no outdated user", async () => {
  await using source = await startShard(0);
  await using target = await startShard(1);
  await source.client.call("ACL", "SETUSER", "ann", "on");
  const move = await begin(source, target);
  await move.seal();
  await source.client.call("ACL", "DELUSER", "ann");
  expect(await move.release()).toBe(0);
});

it("incoming keys of a migration cause no eviction, and do not hide the target's own volatile keys", async () => {
  await using source = await startShard(0);
  await using target = await startShard(1);
  await target.client.call("CONFIG", "SET", "maxmemory", "60000", "maxmemory-policy", "volatile-lru");
  await source.client.callAll(count(900, LEAVING).map((key) => ["SET", key, "v", "EX", "9000"]));
  const first = await begin(source, target);
  await first.seal();
  await first.handOver();
  await source.sweep();
  await source.client.callAll(count(4200, STAYING).map((key) => ["SET", key, "v", "EX", "1000"]));
  const second = await begin(source, target);
  await second.seal();
  await target.client.call("SET", `${LEAVING}new`, "v");
  expect(await target.client.call("DBSIZE")).toBe(901);
  await target.client.call("CONFIG", "SET", "maxmemory", "20000");
  await target.client.call("SET", `${LEAVING}newer`, "v");
  await until(async () => ((await target.client.call("DBSIZE")) as number) < 800, "eviction");
  expect(target.ownership.record?.hiddenKeys).toBe(4200);
});

async function restore({ client }: Shard, ...keys: string[]): Promise<void> {
  const [id] = (await client.call("REPLACEMENT", "BEGIN")) as [Buffer];
  await client.call("REPLACEMENT", "PART", id, "0", ...keys.flatMap((key) => [key, "", "restored"]));
  await client.call("REPLACEMENT", "FINISH", id, "1");
}

it.each([
  ["FLUSHALL", (shard: Shard) => shard.client.call("FLUSHALL")],
  ["a restore", (shard: Shard) => restore(shard, STAYING)],
])("%s keeps slot ownership, aborts a migration, and is refused once the target has all batches", async (_, wipe) => {
  await using source = await startShard(0);
  await using target = await startShard(1);
  await source.client.call("SET", LEAVING, "v");
  const first = await begin(source, target);
  await first.send();
  await Promise.all([wipe(source), wipe(target)]);
  first.copy.stop();
  expect([source.ownership.record?.outgoing, target.ownership.record?.incoming]).toEqual([undefined, undefined]);
  expect(String(await target.client.call("KEYS", "*"))).toBe("");
  await Promise.all([source.sweep(), target.sweep()]);
  expect(target.ownership.keys.size).toBe(0);
  await source.client.call("SET", LEAVING, "again");
  const second = await begin(source, target);
  await second.seal();
  await expect(wipe(target)).rejects.toThrow(/^TRYAGAIN slots are being handed over/);
  await second.handOver();
  expect(String(await target.client.call("GET", LEAVING))).toBe("again");
});

it.each([
  ["a large collection", [["hset", "key", ...count(2000, "f")]]],
  ["a hash with field TTLs", ["hset key f 1", "hexpire key 1000 fields 1 f"].map((line) => line.split(" "))],
])(
  "SET skips reading the old value until the shard has %s; overwriting such a key frees its leftover data",
  async (_, commands) => {
    await using shard = await startShard(0);
    const read = vi.spyOn(LmdbTable.prototype, "getHeader");
    await shard.client.call("SET", "new", "1");
    expect(read).not.toHaveBeenCalled();
    read.mockRestore();
    await shard.client.callAll([...commands, ["SET", "key", "1"]]);
    await shard.sweep();
    expect([shard.store.countExpiringHashes(0), firstCollectionFrom(shard.store.ownership.space.parts, 1)]).toEqual([
      0,
      undefined,
    ]);
  },
);
