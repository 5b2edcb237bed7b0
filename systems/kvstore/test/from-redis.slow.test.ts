/** Moves the data of a Redis into kvstore: from a dump, and from a running server. */
import { readFile, writeFile } from "node:fs/promises";
import { basename } from "node:path";
import { afterAll, beforeAll, beforeEach, describe, expect, it, vi } from "vitest";
import { backup } from "../src/backup/backup.ts";
import { restore } from "../src/backup/restore.ts";
import { received, send } from "./support/conversation.ts";
import { READ_COMMANDS, SETUP_COMMANDS } from "./support/every-type.ts";
import { tempDir } from "./support/fixtures.ts";
import { type RedisServer, redis74, startRedisAt } from "./support/redis-server.ts";
import { type SoloServer, startSolo } from "./support/solo-server.ts";

let dir: string;
beforeEach(() => {
  dir = tempDir();
});

describe.skipIf(!redis74())("Redis keys of all types", () => {
  let redis: RedisServer;
  let solo: SoloServer;
  beforeAll(async () => {
    [redis, solo] = await Promise.all([startRedisAt(redis74() as string), startSolo()]);
    await send(redis.port, ...SETUP_COMMANDS);
  });
  afterAll(async () => {
    await redis[Symbol.asyncDispose]();
    await solo[Symbol.asyncDispose]();
  });

  it("are imported from a running Redis, and again from the saved dump", async () => {
    const { target } = solo;
    await send(solo.server.port, ["set", "before", "1"]);
    const options = { target, path: dir, replace: true };
    const { file, keys, verified } = await restore({ ...options, from: `redis://127.0.0.1:${redis.port}` });
    expect([keys, verified]).toEqual([15, 15]);
    for (const again of [false, true]) {
      if (again) await restore({ ...options, path: file, from: "latest" });
      const [ours, theirs] = [await send(solo.server.port, ...READ_COMMANDS), await send(redis.port, ...READ_COMMANDS)];
      expect(received(READ_COMMANDS, ours)).toEqual(received(READ_COMMANDS, theirs));
      expect(Number((await send(solo.server.port, ["pttl", "later"]))[0]?.slice(1))).toBeGreaterThan(90_000_000);
    }
  });

  it("are not called copied if the Redis took a write after its dump; reads don't matter", async () => {
    const options = { target: solo.target, path: dir, replace: true, from: `redis://127.0.0.1:${redis.port}` };
    const takeBackup = solo.store.backup.bind(solo.store);
    const restoreWhile = async (...commands: string[][]) => {
      await send(solo.server.port, ["set", "before", "1"]);
      vi.spyOn(solo.store, "backup").mockImplementationOnce(() => send(redis.port, ...commands).then(takeBackup));
      return restore(options);
    };
    expect((await restoreWhile(["get", "late"])).notes).toEqual(["The source took no writes meanwhile."]);
    const script = ["eval", "redis.call('set', 'late', 1)", "0"];
    await expect(restoreWhile(script, ["del", "late"])).rejects.toThrow("The source took 2 writes meanwhile");
  });

  it("are exported as an RDB file that Redis loads", async () => {
    const { target } = solo;
    await restore({ target, path: dir, replace: true, from: `redis://127.0.0.1:${redis.port}` });
    const { file, keys } = await backup({ target, dir, keep: 2, format: "rdb" });
    expect(keys).toBe(15);
    await using other = await startRedisAt(redis74() as string, "--dir", dir, "--dbfilename", basename(file));
    const [before, after] = [await send(redis.port, ...READ_COMMANDS), await send(other.port, ...READ_COMMANDS)];
    // Every Redis since version 5 can read this version of dumps, but it doesn't contain the count of entries read.
    const shown = (answers: string[]) =>
      received(READ_COMMANDS, answers).map((line) => line.replace(/(entries-read|lag), [^,\]]+/g, "$1"));
    expect(shown(after)).toEqual(shown(before));
  });

  it("are copied in both directions by DUMP and RESTORE", async () => {
    const keys = SETUP_COMMANDS.flatMap(([, key = ""]) => (["create", "group", "load"].includes(key) ? [] : [key]));
    for (const [from, to] of [
      [redis.port, solo.server.port],
      [solo.server.port, redis.port],
    ] as const) {
      const before = await send(from, ...READ_COMMANDS);
      const dumps = (await send(from, ...keys.map((key) => ["dump", key]))).map((answer) =>
        answer.replace(/^\$\d+ /, ""),
      );
      const restored = keys.map((key, i) => ["restore", key, "0", dumps[i] as string, "replace"]);
      expect(new Set(await send(to, ["flushall"], ...restored, ["pexpire", "later", "100000000"]))).toEqual(
        new Set(["+OK", ":1"]),
      );
      expect(received(READ_COMMANDS, await send(to, ...READ_COMMANDS))).toEqual(received(READ_COMMANDS, before));
    }
    const busy = [
      ["restore", "text", "0", "x"],
      ["restore", "other", "0", "nonsense of some length"],
    ];
    expect(await send(solo.server.port, ...busy)).toEqual(await send(redis.port, ...busy));
  });

  it("are not imported from a corrupt or truncated dump, and nothing changes", async () => {
    const { target } = solo;
    const { file } = await restore({ target, path: dir, replace: true, from: `redis://127.0.0.1:${redis.port}` });
    const bytes = await readFile(file);
    const damaged = Buffer.from(bytes);
    damaged[100] = (damaged[100] as number) ^ 1;
    for (const wrong of [damaged, bytes.subarray(0, -20)]) {
      await writeFile(file, wrong);
      await expect(restore({ target, path: file, from: "latest", replace: true })).rejects.toThrow(/damaged|cut short/);
      expect(await send(solo.server.port, ["dbsize"])).toEqual([":15"]);
    }
  });
});
