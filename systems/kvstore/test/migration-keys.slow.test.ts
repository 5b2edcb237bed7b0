/** Keys that are copied again during a migration: after a refused write, and where the source is followed by scan. */
import { eventually, freePort, startRelay, until } from "@coracle/testing";
import { afterEach, describe, expect, it, onTestFinished, vi } from "vitest";
import { fetchDumps } from "../src/backup/fetch-dumps.ts";
import { callOnce, type Target } from "../src/client/client.ts";
import { check } from "../src/migration/check/check.ts";
import { compare } from "../src/migration/compare/compare.ts";
import { cutover, estimateCutover } from "../src/migration/cutover/cutover.ts";
import { cutoverWithoutSource } from "../src/migration/cutover/without-source.ts";
import { ImportClient } from "../src/migration/import-client.ts";
import { CopyRequests } from "../src/migration/keys/requests.ts";
import { FullScan } from "../src/migration/scan/full-scan.ts";
import { type MigrationStatus, readMigrationStatus } from "../src/migration/status.ts";
import { openRedis, parseRedisUrl } from "../src/redis/connection.ts";
import { received, send, wordsOf } from "./support/conversation.ts";
import { READ_COMMANDS, SETUP_COMMANDS } from "./support/every-type.ts";
import { sharedSolo, tempDir } from "./support/fixtures.ts";
import { Following } from "./support/following.ts";
import { commandsOf } from "./support/importing.ts";
import {
  beforeCalls,
  countUp,
  follow,
  MANAGED,
  PATIENT,
  reachFollowing,
  type Source,
  scan as scanFrom,
  startSource,
  VALKEY,
} from "./support/migration-source.ts";
import { ShardedStore } from "./support/shards.ts";

const LONG_KEY = "k".repeat(2000);
const EQUAL = { differences: [], uncomparedKeys: 0 };

const solo = sharedSolo();
const sidesOf = ({ source }: Source) => ({ source, target: solo.target, ...PATIENT });
const ours = async (...lines: string[]) =>
  (await send(solo.server.port, ["import", "read"], ...lines.map(wordsOf))).slice(1).join("\n");
const statusWith = (test: (status: MigrationStatus) => unknown) =>
  eventually(
    () => readMigrationStatus(solo.target),
    (status) => !!test(status),
  );

afterEach(() => void vi.restoreAllMocks());

describe.skipIf(!VALKEY)("by replication", () => {
  it("dump, stream and comparison agree on a field that expires in the year 9999", async () => {
    await using redis = await startSource();
    const grant = (key: string) => [
      `hsetex ${key} exat 253402214400 fields 2 a 1 b 1`,
      `hexpireat ${key} 253402214401 fields 1 a`,
      `hincrbyfloat ${key} b 1`,
    ];
    await redis.run(...grant("old"));
    await using _ = await follow(redis, solo.target);
    await redis.run(...grant("new"));
    await reachFollowing(solo.target);
    expect(await compare(sidesOf(redis))).toMatchObject({ ...EQUAL, keys: { store: 2 } });
    expect((await readMigrationStatus(solo.target)).refusal).toBeUndefined();
  });

  it("a key that can't be kept blocks only the cutover, and what was read from it arrives once", async () => {
    await using redis = await startSource();
    await using following = await follow(redis, solo.target);
    const counting = countUp(redis, "counter");
    await redis.run(`rpush ${LONG_KEY} 1 2 3`, `set ${LONG_KEY}2 x`, "rpush list 0");
    await statusWith(({ marked }) => marked?.count === 2);
    await following.stop();
    await redis.run(
      `lmove ${LONG_KEY} list left right`,
      "rpush list 2",
      "copy list far db 3",
      `sort list get ${LONG_KEY}* store sorted`,
    );
    await redis.run("multi", `rename counter ${LONG_KEY}3`, `rename ${LONG_KEY}3 counter`, "exec");
    following.start({ dir: tempDir() });
    await reachFollowing(solo.target);
    await expect(cutover({ ...sidesOf(redis), maxPauseMs: 300, waitMs: 0 })).rejects.toThrow(
      /store lacks .*"kkk.*takes writes/s,
    );
    await redis.run(`del ${LONG_KEY} ${LONG_KEY}2`);
    expect((await cutover(sidesOf(redis))).warnings).toEqual([expect.stringContaining("kkk")]);
    const reads = ["lrange list 0 -1", "lrange sorted 0 -1", "dbsize", "select 3", "lrange far 0 -1"];
    expect(await ours(...reads)).toBe(await redis.run(...reads));
    expect([String(await callOnce(solo.target, "GET", "counter")), following.copies.length]).toEqual([
      await counting,
      1,
    ]);
  });

  it("a named replica supplies the dump, and Sentinel's operator is told what remains", async () => {
    await using redis = await startSource();
    await using replica = await startSource(`--replicaof 127.0.0.1 ${redis.port}`);
    await using sentinel = await openRedis(redis.source);
    await sentinel.call("SUBSCRIBE", "__sentinel__:hello");
    await replica.says("info replication", "master_link_status:up");
    await redis.run("select 3", "incr n", "wait 1 0");
    expect(JSON.stringify(await check(sidesOf(replica)))).toContain("SENTINEL RESET");
    await using following = await follow(replica, solo.target);
    await redis.run("select 3", "incr n");
    await following.caughtUp();
    await replica.run("client kill type replica");
    await redis.run("select 3", "incr n");
    expect((await cutover(sidesOf(replica))).warnings).toEqual([expect.stringContaining("SENTINEL RESET")]);
    expect(await ours("dbsize", "select 3", "get n")).toBe(":0\n+OK\n$1 3");
    expect(await redis.run("info stats")).toMatch(/sync_full:1\b/);
  });
});

describe.skipIf(!VALKEY)("by scan", () => {
  const stopped = (redis: Source) => ({ ...sidesOf(redis), areWritersStopped: true });
  const scan = ({ source }: Source, target: Target = solo.target) => scanFrom(source, target);

  it("all kinds of writes arrive before the cutover, also those without a notification", async () => {
    await using redis = await startSource(`${MANAGED} --notify-keyspace-events KA`);
    await send(redis.port, ...SETUP_COMMANDS);
    await expect(fetchDumps(redis.url, tempDir())).rejects.toThrow("`kvstore migrate` needs no SYNC");
    await using following = await scan(redis);
    const arrives = async (writes: string[], ...reads: string[]) => {
      expect(await redis.run(...writes)).not.toMatch(/^-/m);
      await until(async () => (await ours(...reads)) === (await redis.run(...reads)), writes.join());
    };
    await arrives(["set a 1", "rename a b", "move b 2", "set c 1 px 50"], "exists a b c", "select 2", "get b");
    await arrives(["xack stream group 1-1"], "xpending stream group");
    await arrives(["swapdb 2 3"], "select 2", "dbsize", "select 3", "get b");
    await arrives(
      ["multi", "client kill type pubsub", "incr number", "select 3", "del b", "exec"],
      "get number",
      "select 3",
      "dbsize",
    );
    await statusWith(({ scan }) => scan?.isScanning === false);
    expect(await compare(sidesOf(redis))).toMatchObject(EQUAL);
    expect((await cutover(stopped(redis))).comparison).toEqual({ keys: 15, mendedKeys: 0 });
    const read = async (port: number) => received(READ_COMMANDS, await send(port, ...READ_COMMANDS));
    expect(await read(solo.server.port)).toEqual(await read(redis.port));
    expect([await following.ended, following.copies.length]).toEqual(["finished", 1]);
  });

  it("the status names a key that can't be kept, but none that is only half copied", async () => {
    await using redis = await startSource(`${MANAGED} --notify-keyspace-events EA`);
    await redis.run(`set ${LONG_KEY} 1`);
    await using _ = await scan(redis);
    const { apply } = ImportClient.prototype;
    const midway = new Promise<MigrationStatus>((resolve) => {
      vi.spyOn(ImportClient.prototype, "apply").mockImplementation(async function (this: ImportClient, copy, batch) {
        await apply.call(this, copy, batch);
        if (batch.to.includes("0 list")) resolve(await readMigrationStatus(solo.target));
      });
    });
    await redis.run(`rpush list${" x".repeat(15_000)}`);
    expect((await midway).marked).toEqual({ count: 1, keys: [expect.stringContaining("kkk")] });
  });

  it("the cutover mends what was missed, and gives up on a write or a difference that stays", async () => {
    await using redis = await startSource(`${MANAGED} --notify-keyspace-events EA --enable-debug-command yes`);
    await redis.run("debug set-active-expire 0", "mset a 1 b 1", "hset h f 1 g 1", `set ${LONG_KEY} 1`);
    await using following = await scan(redis);
    await expect(estimateCutover(sidesOf(redis))).rejects.toThrow(/store lacks .*a name of 2000 bytes/);
    await redis.run(`del ${LONG_KEY}`);
    await following.plant(commandsOf("incr a"));
    expect((await compare(sidesOf(redis))).differences).toEqual(['the key "a" is a string with other content']);
    expect(await compare({ ...sidesOf(redis), mends: true })).toMatchObject({
      differences: [],
      copied: [expect.stringContaining('"a"')],
    });

    const { catchUp } = CopyRequests.prototype;
    expect(await estimateCutover(sidesOf(redis))).toBeGreaterThan(0);
    vi.spyOn(CopyRequests.prototype, "catchUp").mockImplementationOnce(async function (this: CopyRequests) {
      await catchUp.call(this);
      await redis.run("incr b");
    });
    await expect(cutover(stopped(redis))).rejects.toThrow(/still runs write commands: INCR\..*did not take place/s);
    await until(async () => (await ours("get b")) === "$1 2");

    // Both sides keep what has expired, and only the source hides it.
    await redis.run("hpexpire h 100 fields 1 g");
    await redis.says("hexists h g", ":0");
    await following.plant(commandsOf("incr a", "del b", "set stray 1", "set soon 1 pxat 5"));
    vi.spyOn(CopyRequests.prototype, "copy").mockResolvedValue();
    await expect(cutover(stopped(redis))).rejects.toThrow("Although it was copied again");
    vi.restoreAllMocks();
    expect((await cutover(stopped(redis))).comparison).toEqual({ keys: 3, mendedKeys: 3 });
    const reads = ["mget a b stray soon", "hgetall h"];
    expect(await ours(...reads)).toBe(await redis.run(...reads));
  });

  it.each([
    ["DEL", "hidden-del a"],
    ["FUNCTION|FLUSH", "hidden-function flush"],
  ])("the cutover notices a renamed %s after its comparison", async (name, write) => {
    const renamed = "--rename-command del hidden-del --rename-command function hidden-function";
    await using redis = await startSource(`${MANAGED} ${renamed} --notify-keyspace-events EA`);
    await redis.run("set a 1");
    await using _ = await scan(redis);
    let line: string | undefined;
    beforeCalls(() => line && redis.run(line));
    const cutOverBeside = (command: string) => cutover({ ...stopped(redis), onCompared: () => (line = command) });
    await expect(cutOverBeside(write)).rejects.toThrow(`still runs write commands: ${name}.`);
    line = undefined;
    // A service's own monitoring goes on, and is no write.
    await cutOverBeside("hidden-config get port");
    expect(await ours("get a")).toBe(await redis.run("get a"));
  });

  it("the cutover waits for the first copy", async () => {
    await using redis = await startSource(`${MANAGED} --notify-keyspace-events EA`);
    await redis.run("set a 1");
    const { step } = FullScan.prototype;
    let isWaiting = false;
    vi.spyOn(FullScan.prototype, "step").mockImplementationOnce(async function (this: FullScan, ...args) {
      await until(() => isWaiting);
      return step.apply(this, args);
    });
    await using _ = await Following.begin(redis.source, solo.target);
    await statusWith(({ phase }) => phase === "copying");
    await expect(cutover({ ...stopped(redis), waitMs: 0 })).rejects.toThrow(/keys are being copied.*--wait/s);
    const { comparison } = await cutover({ ...stopped(redis), onWait: () => (isWaiting = true) });
    expect(comparison).toEqual({ keys: 1, mendedKeys: 0 });
  });

  it("a source without notifications is scanned again, but not once it has lost its data", async () => {
    await using redis = await startSource(MANAGED);
    await using following = await scan(redis);
    await redis.run("set a 1");
    await statusWith(({ scan, keys }) => scan?.isSilent && keys === 1);
    await using empty = await startSource(MANAGED);
    expect((await readMigrationStatus(solo.target, empty.source)).problem).toContain("another history");
    await expect(cutover(stopped(empty))).rejects.toThrow("follows another server");
    await following.stop();
    following.start({ source: empty.source });
    expect(await following.ended).toContain("keeps its copy (keys: 1)");
    expect((await cutoverWithoutSource(solo.target)).warnings.join()).toContain("not compared");
  });

  it("a cluster moves to two shards, behind a fence where CONFIG is allowed", async () => {
    await using store = await ShardedStore.create({ wanted: 2 });
    await store.balanced();
    const target = { host: "127.0.0.1", port: (await store.primary(0)).replica.server.port, timeoutMs: 60_000 };
    const [flags, busPort] = [
      "--rename-command psync x --notify-keyspace-events EA --cluster-enabled yes",
      await freePort(),
    ];
    await using low = await startSource(`${flags} --cluster-port ${busPort}`);
    await using high = await startSource(`${flags} --cluster-port ${await freePort()}`);
    await low.run("cluster addslotsrange 0 4999");
    await high.run("cluster addslotsrange 5000 16383", `cluster meet 127.0.0.1 ${low.port} ${busPort}`);
    for (const node of [low, high]) await node.says("cluster info", "cluster_state:ok");
    const counting = Promise.all([countUp(high, "a"), countUp(low, "b"), countUp(high, "c")]);
    await using _ = await scan(low, target);
    const options = { source: low.source, target, ...PATIENT };
    await expect(cutover({ ...options, maxPauseMs: 1 })).rejects.toThrow("Raise --max-pause");
    expect(await cutover(options)).toMatchObject({ keys: 3, comparison: { keys: 3 }, warnings: [] });
    expect(await Promise.all([..."abc"].map(async (key) => String(await callOnce(target, "GET", key))))).toEqual(
      await counting,
    );
  });
});

it.skipIf(!VALKEY).each([
  ["replication", "+psync"],
  ["scan", "-psync"],
])("by %s, the follower leaves a running primary once its DNS name leads to the new one", async (method, right) => {
  const flags = "--notify-keyspace-events EA --repl-ping-replica-period 3600";
  await using old = await startSource(flags);
  await using next = await startSource(`${flags} --replicaof 127.0.0.1 ${old.port}`);
  await next.says("info replication", "master_link_status:up");
  for (const node of [old, next]) await node.run(`acl setuser default ${right}`);
  let { port } = old;
  const name = await startRelay(() => port);
  onTestFinished(name.stop);
  const source = parseRedisUrl(`redis://127.0.0.1:${name.port}`);
  await old.run("incr n", "wait 1 0");
  await using following = await Following.begin(source, solo.target);
  await reachFollowing(solo.target);
  await next.run("replicaof no one", "incr n");
  port = next.port;
  await until(async () => (await ours("get n")) === "$1 2");
  const { comparison } = await cutover({ source, target: solo.target, ...PATIENT });
  expect([comparison ? "scan" : "replication", following.copies.length]).toEqual([method, 1]);
});
