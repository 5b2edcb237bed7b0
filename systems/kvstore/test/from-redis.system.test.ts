/** Moves the data of a Redis into kvstore: from a dump, and from a running server. */
import { mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { basename, join } from "node:path";
import { program } from "@coracle/testing";
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it } from "vitest";
import { backup } from "../src/cli/backup.ts";
import { restore } from "../src/cli/restore.ts";
import { rdbItems } from "../src/rdb/reader.ts";
import type { RdbKey } from "../src/rdb/types.ts";
import { ask, told, type Words } from "./support/beside.ts";
import { type RedisServer, startRedis } from "./support/redis-server.ts";
import { type SoloServer, startSolo } from "./support/solo-server.ts";

let dir: string;
beforeEach(async () => {
  dir = await mkdtemp(join(tmpdir(), "kvstore-redis-data-"));
});
afterEach(() => rm(dir, { recursive: true, force: true }));

const many = (count: number, make: (i: number) => string[]) => Array.from({ length: count }, (_, i) => make(i)).flat();

/** Every encoding that Redis has for its types. */
const MADE: readonly Words[] = [
  ["set", "text", "hello \xff\x00"],
  ["set", "number", "12345"],
  ["set", "small", "-7"],
  ["set", "long", "abc".repeat(5000)],
  ["set", "later", "v", "px", "100000000"],
  ["rpush", "list", "a", "-1", "300", "70000", "-9000000000", "x".repeat(100), "y".repeat(20_000)],
  ["rpush", "large-list", ...many(3000, (i) => [`item ${i}`])],
  ["sadd", "numbers", "1", "-70000", "9000000000"],
  ["sadd", "set", "a", "b"],
  ["sadd", "large-set", ...many(1000, (i) => [`member ${i}`])],
  ["hset", "hash", "f", "v", "n", "5"],
  ["hset", "large-hash", ...many(1000, (i) => [`f${i}`, `v${i}`])],
  ["zadd", "scores", "1", "a", "-2.5", "b", "inf", "c", "0.1", "d"],
  ["zadd", "large-scores", ...many(1000, (i) => [`${i / 3}`, `m${i}`])],
  ["xadd", "stream", "1-1", "f", "v", "g", "w"],
  ["xadd", "stream", "1-2", "f", "x", "g", "y"],
  ["xadd", "stream", "5-0", "other", "1"],
  ["xadd", "stream", "6-0", "gone", "1"],
  ["xdel", "stream", "6-0"],
  ["xgroup", "create", "stream", "group", "0"],
  ["xreadgroup", "group", "group", "one", "count", "1", "streams", "stream", ">"],
  [
    "function",
    "load",
    `#!lua name=lib\nredis.register_function('size', function(keys) return redis.call('dbsize') end)`,
  ],
];

/**
 * Commands whose answers must be equal. Redis has its own order for large sets and hashes, so only some of their
 * members are compared.
 */
const ASKED: readonly Words[] = [
  ["dbsize"],
  ["function", "list", "withcode"],
  ["fcall", "size", "0"],
  ["mget", "text", "number", "small", "long", "later"],
  ["lrange", "list", "0", "-1"],
  ["lrange", "large-list", "0", "-1"],
  ["smembers", "numbers"],
  ["smismember", "set", "a", "b", "c"],
  ["scard", "large-set"],
  ["smismember", "large-set", "member 0", "member 999"],
  ["hgetall", "hash"],
  ["hlen", "large-hash"],
  ["hmget", "large-hash", "f0", "f999"],
  ["zrange", "scores", "0", "-1", "withscores"],
  ["zrange", "large-scores", "0", "-1", "withscores"],
  ["xrange", "stream", "-", "+"],
  ["xpending", "stream", "group"],
  ["xinfo", "groups", "stream"],
];

describe.skipIf(!program("redis-server"))("all types of a Redis", () => {
  let redis: RedisServer;
  let solo: SoloServer;
  beforeAll(async () => {
    [redis, solo] = await Promise.all([startRedis(), startSolo()]);
    await ask(redis.port, ...MADE);
  });
  afterAll(async () => {
    await redis[Symbol.asyncDispose]();
    await solo[Symbol.asyncDispose]();
  });

  it("come over from a running one, and from the dump that is kept", async () => {
    const target = { host: "127.0.0.1", port: solo.server.port, timeoutMs: 10_000 };
    await ask(solo.server.port, ["set", "before", "1"]);
    const options = { target, path: dir, replace: true };
    const { file, keys, verified } = await restore({ ...options, from: `redis://127.0.0.1:${redis.port}` });
    expect([keys, verified]).toEqual([15, 15]);
    for (const again of [false, true]) {
      if (again) await restore({ ...options, path: file, from: "latest" });
      const [ours, theirs] = [await ask(solo.server.port, ...ASKED), await ask(redis.port, ...ASKED)];
      expect(told(ASKED, ours)).toEqual(told(ASKED, theirs));
      expect(Number((await ask(solo.server.port, ["pttl", "later"]))[0]?.slice(1))).toBeGreaterThan(90_000_000);
    }
  });

  it("go back: Redis loads what kvstore dumps", async () => {
    const target = { host: "127.0.0.1", port: solo.server.port, timeoutMs: 10_000 };
    await restore({ target, path: dir, replace: true, from: `redis://127.0.0.1:${redis.port}` });
    const { file, keys } = await backup({ target, dir, keep: 2, format: "rdb" });
    expect(keys).toBe(15);
    await using other = await startRedis("--dir", dir, "--dbfilename", basename(file));
    const [before, after] = [await ask(redis.port, ...ASKED), await ask(other.port, ...ASKED)];
    // Every Redis since version 5 can read this version of dumps, but it doesn't contain the count of entries read.
    const shown = (answers: string[]) =>
      told(ASKED, answers).map((line) => line.replace(/(entries-read|lag), [^,\]]+/g, "$1"));
    expect(shown(after)).toEqual(shown(before));
  });

  it("move one by one, by DUMP and RESTORE, either way", async () => {
    const keys = MADE.flatMap(([, key = ""]) => (["create", "group", "load"].includes(key) ? [] : [key]));
    for (const [from, to] of [
      [redis.port, solo.server.port],
      [solo.server.port, redis.port],
    ] as const) {
      const before = await ask(from, ...ASKED);
      const dumps = (await ask(from, ...keys.map((key) => ["dump", key]))).map((answer) =>
        answer.replace(/^\$\d+ /, ""),
      );
      const restored = keys.map((key, i) => ["restore", key, "0", dumps[i] as string, "replace"]);
      expect(new Set(await ask(to, ["flushall"], ...restored, ["pexpire", "later", "100000000"]))).toEqual(
        new Set(["+OK", ":1"]),
      );
      expect(told(ASKED, await ask(to, ...ASKED)).filter((line) => !line.startsWith("xinfo"))).toEqual(
        told(ASKED, before).filter((line) => !line.startsWith("xinfo")),
      );
    }
    const busy = [
      ["restore", "text", "0", "x"],
      ["restore", "other", "0", "nonsense of some length"],
    ];
    expect(await ask(solo.server.port, ...busy)).toEqual(await ask(redis.port, ...busy));
  });

  it("are refused when the dump is damaged or cut short, and nothing changes", async () => {
    const target = { host: "127.0.0.1", port: solo.server.port, timeoutMs: 10_000 };
    const { file } = await restore({ target, path: dir, replace: true, from: `redis://127.0.0.1:${redis.port}` });
    const bytes = await readFile(file);
    const damaged = Buffer.from(bytes);
    damaged[100] = (damaged[100] as number) ^ 1;
    for (const wrong of [damaged, bytes.subarray(0, -20)]) {
      await writeFile(file, wrong);
      await expect(restore({ target, path: file, from: "latest", replace: true })).rejects.toThrow(/dump/);
      expect(await ask(solo.server.port, ["dbsize"])).toEqual([":15"]);
    }
  });
});

describe("a dump", () => {
  const read = async (...chunks: Buffer[]): Promise<RdbKey[]> => {
    const keys: RdbKey[] = [];
    for await (const item of rdbItems(
      (async function* () {
        yield* chunks;
      })(),
    ))
      if ("key" in item) keys.push(item);
    return keys;
  };
  const dump = (version: string, ...rest: (string | number[])[]) =>
    Buffer.concat(
      [`REDIS${version}`, ...rest].map((part) =>
        typeof part === "string" ? Buffer.from(part, "latin1") : Buffer.from(part),
      ),
    );

  it("of an old version is read: ziplists, zipmaps, scores as text", async () => {
    const ziplist = [16, 0, 0, 0, 13, 0, 0, 0, 2, 0, 0, 1, 0x61, 3, 0xf3, 0xff];
    const old = dump(
      "0003",
      [10, 1, 0x6c, ziplist.length, ...ziplist],
      [9, 1, 0x6d, 7, 1, 1, 0x66, 1, 0, 0x76, 0xff],
      [3, 1, 0x7a, 2, 1, 0x61, 3, ...Buffer.from("1.5"), 1, 0x62, 254],
      [0xff],
    );
    const keys = await read(...[...old].map((byte) => Buffer.of(byte)));
    expect(keys.map(({ key, value }) => [String(key), value])).toEqual([
      ["l", { type: "list", items: [Buffer.from("a"), Buffer.from("2")] }],
      ["m", { type: "hash", pairs: [[Buffer.from("f"), Buffer.from("v")]] }],
      [
        "z",
        {
          type: "zset",
          pairs: [
            [Buffer.from("a"), "1.5"],
            [Buffer.from("b"), "inf"],
          ],
        },
      ],
    ]);
  });

  it.each([
    [dump("0099", [0xff]), /version 99/],
    [Buffer.from("not a dump at all"), /does not begin/],
    [dump("0009", [7, 1, 0x6b]), /value of kind 7/],
    [dump("0009", [0, 0x81, 0x7f, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff]), /string of/],
    [dump("0009", [0, 1]), /cut short/],
  ])("that can't be read is refused by its reason (%#)", async (bytes, reason) => {
    await expect(read(bytes)).rejects.toThrow(reason);
  });
});
