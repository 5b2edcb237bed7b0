/** Dumps that newer servers, clusters and large data give, and files that are no dumps. */
import { mkdtemp, readdir, readFile, writeFile } from "node:fs/promises";
import { basename, join } from "node:path";
import { gzipSync } from "node:zlib";
import { freePorts, makeCertificate, program, programIn, until } from "@coracle/testing";
import { afterAll, beforeAll, beforeEach, describe, expect, it, vi } from "vitest";
import { backup } from "../src/backup/backup.ts";
import { type RestoreOptions, restore } from "../src/backup/restore.ts";
import { runProgram } from "../src/cli/program.ts";
import { DEFAULT_REQUEST_LIMITS } from "../src/resp/limits.ts";
import { received, send, type Words, wordsOf } from "./support/conversation.ts";
import { many, READ_COMMANDS, SETUP_COMMANDS } from "./support/every-type.ts";
import { soloPerTest, tempDir } from "./support/fixtures.ts";
import { type RedisServer, redis74, startRedisAt } from "./support/redis-server.ts";

const MIB = 1024 * 1024;
const REDIS_8 = programIn("REDIS_8", "redis-server 8.8");
const VALKEY_9 = programIn("VALKEY_9", "valkey-server 9");

const startRedis = (...flags: string[]) => startRedisAt("redis-server", ...flags);

let dir: string;
const solo = soloPerTest({ limits: { ...DEFAULT_REQUEST_LIMITS, maxBulkBytes: MIB, maxRequestBytes: 2 * MIB } });
beforeEach(() => {
  dir = tempDir();
});

const load = (options: Partial<RestoreOptions>) =>
  restore({ target: solo.target, path: dir, from: "latest", replace: true, ...options });
const copy = ({ port }: RedisServer, options?: Partial<RestoreOptions>) =>
  load({ from: `redis://127.0.0.1:${port}`, ...options });
const ours = (...lines: string[]) => send(solo.server.port, ...lines.map(wordsOf));

async function expectSame(port: number, { port: original }: RedisServer, commands: readonly Words[]): Promise<void> {
  expect(received(commands, await send(port, ...commands))).toEqual(
    received(commands, await send(original, ...commands)),
  );
}

async function fill({ port }: RedisServer, commands: readonly Words[]): Promise<void> {
  expect((await send(port, ...commands)).filter((answer) => answer.startsWith("-"))).toEqual([]);
}

const LATER = Date.now() + 86_400_000;
const LAST_ID = "18446744073709551615-18446744073709551615";
const MORE_MADE: readonly Words[] = [
  ...SETUP_COMMANDS,
  ["hset", "session", "a", "1", "b", "2", "c", "3"],
  ["hpexpireat", "session", `${LATER}`, "fields", "2", "a", "c"],
  ["hset", "sessions", ...many(600, (i) => [`f${i}`, `v${i}`])],
  ...[0, 299, 599].map((i) => ["hpexpireat", "sessions", `${LATER + i}`, "fields", "1", `f${i}`]),
  // Its length just fills two bytes of a listpack.
  ["rpush", "edge", "e".repeat(16_378), "after"],
  ...["1-1", "2-1", "3-1", LAST_ID].map((id) => ["xadd", "jobs", id, "f", "v"]),
  ...["xgroup create jobs g 0", "xreadgroup group g one count 2 streams jobs >"].map(wordsOf),
  ...["xreadgroup group g two streams jobs >", "xclaim jobs g two 0 1-1 retrycount 7 time 1000"].map(wordsOf),
  ...["xgroup createconsumer jobs g idle", "xtrim jobs maxlen 2", "xadd empty maxlen 0 5-5 f v"].map(wordsOf),
];
const MORE_KEYS = ["session", "sessions", "edge", "jobs", "empty"];
const MORE_ASKED: readonly Words[] = [
  ...["zrange scores 0.1 inf byscore", `zrange large-scores ${1 / 3} ${20 / 3} byscore`].map(wordsOf),
  ["hpexpiretime", "session", "fields", "3", "a", "b", "c"],
  ["hpexpiretime", "sessions", "fields", "4", "f0", "f1", "f299", "f599"],
  ...["hlen sessions", "lrange edge 0 -1", "xrange jobs - +", "xpending jobs g", "type empty"].map(wordsOf),
];

/** XINFO STREAM FULL from its groups on, which have no times that depend on the moment. */
const groupsIn = async (port: number): Promise<string[]> =>
  (await send(port, ["xinfo", "stream", "jobs", "full"], ["xinfo", "stream", "empty", "full"])).map((text) =>
    [/last-generated-id.*entries-added, :\d+/, /groups, .*/]
      .map((part) => part.exec(text)?.[0])
      .join()
      .replaceAll(/\*\d+|\$\d+ (nacked-count|lag|active-time), [^,]+, /g, ""),
  );

const SERVERS = [
  ["Redis 7.4", redis74(), "redis7.4"],
  ["Redis 8", REDIS_8, "redis7.4"],
  ["Valkey 9", VALKEY_9, "valkey9"],
] as const;

type Cluster = readonly [RedisServer, RedisServer];

/** A new cluster takes no writes for two seconds. They all start first, so that no test waits that long. */
const clusters = new Map<string, Cluster>();
beforeAll(async () => {
  for (const [, path] of SERVERS) {
    if (!path) continue;
    const start = (busPort: number) => startRedisAt(path, "--cluster-enabled", "yes", "--cluster-port", `${busPort}`);
    const [firstBus = 0, secondBus = 0] = await freePorts(2);
    const [first, second] = await Promise.all([start(firstBus), start(secondBus)]);
    clusters.set(path, [first, second]);
    await fill(second, [wordsOf("cluster addslotsrange 8192 16383")]);
    await fill(
      first,
      ["cluster addslotsrange 0 8191", `cluster meet 127.0.0.1 ${second.port} ${secondBus}`].map(wordsOf),
    );
  }
});
afterAll(() => Promise.all([...clusters.values()].flat().map((node) => node[Symbol.asyncDispose]())));

describe.each(SERVERS)("the data of %s", (_, path, rdbFor) => {
  it.skipIf(!path)("is imported and exported, as RDB files and by DUMP and RESTORE", async () => {
    await using redis = await startRedisAt(path as string);
    await fill(redis, MORE_MADE);
    const expectAll = async (port: number): Promise<void> => {
      // The form of these answers differs between versions.
      const commands = READ_COMMANDS.filter(([name = ""]) => !["xinfo", "function", "zrange"].includes(name));
      await expectSame(port, redis, [...commands, ...MORE_ASKED]);
      expect((await groupsIn(port))[0]).toMatch(/^last-generated-id.*,groups, /);
      expect(await groupsIn(port)).toEqual(await groupsIn(redis.port));
    };
    expect(await copy(redis)).toMatchObject({ keys: 20, verified: 20, skipped: [] });
    await expectAll(solo.server.port);

    const { file } = await backup({ target: solo.target, dir, keep: 1, format: "rdb", rdbFor });
    await using back = await startRedisAt(path as string, "--dir", dir, "--dbfilename", basename(file));
    await expectAll(back.port);
    await expectSame(back.port, redis, [wordsOf("xinfo stream jobs full")]);

    const move = async (from: number, to: number, keys: readonly string[]): Promise<void> => {
      const payloads = await send(from, ...keys.map((key) => ["dump", key]));
      const commands = keys.map((key, i) => ["restore", key, "0", String(payloads[i]).replace(/^\$\d+ /, "")]);
      expect(await send(to, ["del", ...keys], ...commands)).toEqual([`:${keys.length}`, ...keys.map(() => "+OK")]);
    };
    await move(redis.port, solo.server.port, MORE_KEYS);
    await expectAll(solo.server.port);
    // Valkey has another encoding for fields that expire.
    await move(solo.server.port, back.port, MORE_KEYS.slice(rdbFor === "valkey9" ? 2 : 0));
    await expectSame(back.port, redis, MORE_ASKED);
  });

  it.skipIf(!path)("is imported from all nodes of a cluster, and a key in two dumps is refused", async () => {
    const [first, second] = clusters.get(path as string) as Cluster;
    for (const { port } of [first, second])
      await until(async () => (await send(port, ["cluster", "info"]))[0]?.includes("cluster_state:ok"), "the cluster");
    const pushes = Array.from({ length: 50 }, (_, i) => ["rpush", `list:${i}`, "item"]);
    for (const { port } of [first, second]) await send(port, ...pushes);

    const { file, verified } = await copy(first);
    const files = file.split(", ") as [string, string];
    expect([files.length, verified]).toEqual([2, 50]);
    expect(await load({ path: files[1], more: [files[0]] })).toMatchObject({ verified: 50 });
    await expect(load({ path: files[0], more: files })).rejects.toThrow(/"list:\d+" .* more than one of the dumps/);
    expect(await ours("dbsize", "llen list:0", "llen list:1")).toEqual([":50", ":1", ":1"]);
  });
});

describe.skipIf(!program("redis-server"))("a Redis cluster with TLS", () => {
  it("is imported with its CA and a client certificate, although it announces an IP address", async () => {
    const ca = makeCertificate(dir, "ca").certFile;
    const { certFile, keyFile } = makeCertificate(dir, "node", { by: "ca", altNames: "DNS:localhost" });
    const [port, busPort] = await freePorts(2);
    await using redis = await startRedis(
      ...["--bind", "127.0.0.1", "-::1", "--enable-debug-command", "yes", "--tls-port", `${port}`],
      ...["--tls-cert-file", certFile, "--tls-key-file", keyFile, "--tls-ca-cert-file", ca, "--tls-cluster", "yes"],
      ...["--cluster-enabled", "yes", "--cluster-port", `${busPort}`, "--cluster-announce-ip", "127.0.0.1"],
    );
    await fill(redis, ["cluster addslotsrange 0 16383", "debug populate 3"].map(wordsOf));
    using _ = vi.spyOn(process.stdout, "write").mockReturnValue(true);
    const kvstore = ["--host", "127.0.0.1", "--port", `${solo.server.port}`, "--no-tls"];
    const run = async (server: string, ...flags: string[]) =>
      runProgram([...kvstore, "restore", await mkdtemp(join(dir, "to-")), "--from", `${server}:${port}`, ...flags]);
    const all = ["--from-cacert", ca, "--from-cert", certFile, "--from-key", keyFile];

    await expect(run("rediss://localhost", ...all.slice(2))).rejects.toThrow(/certificate.*--from-cacert names/);
    await expect(run("rediss://localhost", ...all.slice(0, 2))).rejects.toThrow(/No dump came/);
    await expect(run("rediss://localhost", ...all.slice(0, 4))).rejects.toThrow(/belong together/);
    await expect(run("rediss://127.0.0.1", ...all)).rejects.toThrow(/does not match/);
    await expect(run("redis://localhost", ...all)).rejects.toThrow(/need --from rediss/);
    await run("rediss://localhost", ...all);
    expect(await ours("dbsize", "flushall")).toEqual([":3", "+OK"]);
    await run("rediss://127.0.0.1", ...all, "--from-sni", "localhost");
    expect(await ours("dbsize")).toEqual([":3"]);
  });
});

describe.skipIf(!REDIS_8)("data that only Redis 8 supports", () => {
  it("is reported as skipped with --skip-unsupported, and the rest is imported", async () => {
    await using redis = await startRedisAt(REDIS_8 as string);
    await fill(
      redis,
      [
        ...[`arset array 0 short 1 3.5 "a string that is too long to be small"`, "arinsert array more"],
        ...["xadd once idmp producer 1 * f v", "set plain v", "xadd jobs 1-1 f v", "xgroup create jobs g 0"],
        ...["xreadgroup group g one streams jobs >", "xnack jobs g fail ids 1 1-1"],
      ].map(wordsOf),
    );
    const { skipped } = await copy(redis, { skipsUnsupported: true });
    expect(skipped?.toSorted()).toEqual([
      'the key "array" holds an array, a type of Redis 8.8',
      'the key "once" has ids of idempotent producers (IDMP) (the key itself can be restored)',
    ]);
    expect(await ours("dbsize", "xlen once", "xautoclaim jobs g two 1000 0 justid")).toEqual([
      ...[":3", ":1"],
      "*3 [$3 0-0, *1 [$3 1-1], *0]",
    ]);
    const payload = String((await send(redis.port, ["dump", "array"]))[0]).replace(/^\$\d+ /, "");
    expect((await send(solo.server.port, ["restore", "array", "0", payload]))[0]).toMatch(/^-ERR .* holds an array/);
  });
});

describe.skipIf(!program("redis-server"))("an RDB dump", () => {
  const script = (text: string): Words => ["eval", text, "0"];

  it("with long strings and large collections is imported and exported unchanged", async () => {
    await using redis = await startRedis();
    await fill(redis, [
      script("redis.call('set', 'report', string.rep('abc', 1200000), 'px', 100000000)"),
      script("for i = 1, 30 do redis.call('rpush', 'jobs', i .. string.rep('j', 150000)) end"),
      script("for i = 1, 8000 do redis.call('zadd', 'ranks', i * 7919 % 8009, i .. string.rep('m', 100)) end"),
    ]);
    const commands = [
      script("return redis.sha1hex(redis.call('get', 'report'))"),
      script("return redis.sha1hex(table.concat(redis.call('lrange', 'jobs', 0, -1)))"),
      script("return redis.sha1hex(table.concat(redis.call('zrange', 'ranks', 0, -1, 'withscores')))"),
      ["pexpiretime", "report"],
    ];
    await copy(redis);
    await expectSame(solo.server.port, redis, commands);
    const { file } = await backup({ target: solo.target, dir, keep: 1, format: "rdb" });
    await using back = await startRedis("--dir", dir, "--dbfilename", basename(file));
    await expectSame(back.port, redis, commands);
    expect((await readdir(dir)).filter((name) => !/\.(rdb|sha256)$/.test(name))).toEqual([]);
  });

  it("with unsupported keys is refused with their names, or imported without them on request", async () => {
    await using redis = await startRedis("--databases", "17");
    await fill(redis, [
      ["set", "fine", "v"],
      ["set", "k".repeat(2000), "v"],
      ["setrange", "huge", `${64 * MIB}`, "v"],
      ["rpush", "late", ...many(600, (i) => [`${i}`]), "x".repeat(MIB + 1), "behind"],
      ["xgroup", "create", "stream", "g".repeat(801), "0", "mkstream"],
      ...["select 16", "set far v"].map(wordsOf),
    ]);
    await ours("set before 1");
    const error = await copy(redis).catch((thrown: Error) => thrown.message);
    expect(String(error).split("\n").toSorted()).toEqual([
      '  the key "far" of database 16 is beyond the last database here, which is 15',
      '  the key "huge" has a value of 67108865 bytes, and at most 67108864 are allowed',
      `  the key "${"k".repeat(100)}..." has a name of 2000 bytes, and at most 1900 are allowed`,
      '  the key "late" has an element of 1048577 bytes, and at most 1048576 are allowed (MAX_VALUE_MIB)',
      '  the key "stream" has a group with a name of 801 bytes, and at most 800 are allowed',
      "Not all of the dump can be kept:",
      "Nothing was changed. To restore the rest without these, add --skip-unsupported.",
    ]);
    expect(await ours("keys *")).toEqual(["*1 [$6 before]"]);
    const [name = ""] = await readdir(dir);
    expect(await load({ from: name, skipsUnsupported: true })).toMatchObject({ keys: 6, verified: 1 });
    expect(await ours("keys *")).toEqual(["*1 [$4 fine]"]);
  });

  it("may be gzipped, and files of other formats are refused with the name of their format", async () => {
    await using redis = await startRedis("--dir", dir, "--appendonly", "yes");
    await fill(redis, ["set a 1", "save"].map(wordsOf));
    const packed = gzipSync(await readFile(join(dir, "dump.rdb")));
    const fileOf = async (bytes: Buffer): Promise<string> => {
      await writeFile(join(dir, "file"), bytes);
      return join(dir, "file");
    };
    expect(await load({ path: await fileOf(packed) })).toMatchObject({ verified: 1 });
    for (const [bytes, reason] of [
      [packed.subarray(0, -12), /is cut short/],
      [gzipSync("other"), /holds no dump/],
      [Buffer.from("BZh91AY"), /packed by bzip2/],
      [Buffer.alloc(0), /is empty/],
    ] as const)
      await expect(load({ path: await fileOf(bytes) })).rejects.toThrow(reason);
    for (const [name, reason] of [
      ["", /is the manifest of an append-only file/],
      ["appendonly.aof.1.incr.aof", /is an append-only file, not a dump/],
      ["appendonly.aof.1.base.rdb", /is the base of an append-only file/],
    ] as const)
      await expect(load({ path: join(dir, "appendonlydir", name) })).rejects.toThrow(reason);
    expect(await ours("get a")).toEqual(["$1 1"]);
  });
});
