/** The commands of the program `kvstore` on a store with shards. */
import { readdir } from "node:fs/promises";
import { basename } from "node:path";
import { afterAll, beforeAll, beforeEach, expect, it, vi } from "vitest";
import { backup } from "../src/backup/backup.ts";
import { checkBackup, findBackup } from "../src/backup/backup-file.ts";
import { restore } from "../src/backup/restore.ts";
import { type OwnsKey, replaceInShards, withMovesPaused } from "../src/backup/restore-shards.ts";
import { runProgram } from "../src/cli/program.ts";
import { Client, callOnce, formatReply, type Target } from "../src/client/client.ts";
import { tempDir } from "./support/fixtures.ts";
import { ShardedStore, shardsOf } from "./support/shards.ts";
import { startSolo } from "./support/solo-server.ts";

vi.setConfig({ testTimeout: 240_000, hookTimeout: 240_000 });

let sharded: ShardedStore;
let target: Target;
let dir: string;

const targetAt = (port: number): Target => ({ host: "127.0.0.1", port, timeoutMs: 60_000 });
const primaryOf = async (shard: number): Promise<Target> =>
  targetAt((await sharded.primary(shard)).replica.server.port);

async function resize(shards: number): Promise<void> {
  sharded.want(shards);
  await sharded.balanced();
}

const flush = () => Promise.all([0, 1, 2].map(async (shard) => callOnce(await primaryOf(shard), "FLUSHALL")));

beforeAll(async () => {
  sharded = await ShardedStore.create({ shards: 3, wanted: 2 });
  target = await primaryOf(0);
});
beforeEach(async () => {
  dir = tempDir();
  await resize(2);
  await flush();
});
afterAll(() => sharded[Symbol.asyncDispose]());

/** Resolves with what the program prints. */
async function kvstore(...words: string[]): Promise<string> {
  const write = vi.spyOn(process.stdout, "write").mockReturnValue(true);
  try {
    await runProgram([...words, "--host", target.host, "--port", String(target.port), "--timeout", "60000"]);
    return write.mock.calls.map(([text]) => text).join("");
  } finally {
    write.mockRestore();
  }
}

const NAMES = ["a", "b", "c", "d", "e", "f"];
const KEYS = 4 * NAMES.length;
const LIBRARY = "#!lua name=l\nredis.register_function('one', function() return 1 end)";

/** Both shards get large collections, which have the same ids there. The strings fill several frames. */
async function fill(at: Target): Promise<void> {
  for (const name of NAMES) {
    await callOnce(at, "HSET", name, ...Array.from({ length: 1000 }, (_, n) => `${name}${n}`));
    await callOnce(at, "RPUSH", `{${name}}list`, ...Array.from({ length: 1000 }, (_, n) => name.repeat(50) + n));
    await callOnce(at, "SET", `${name}:text`, name.repeat(150_000), "EX", "100000");
    await callOnce(at, "SADD", `${name}:set`, name);
  }
}

async function expectFilled(at: Target): Promise<void> {
  for (const name of NAMES) {
    // A new large collection must not take the id of a restored one.
    await callOnce(at, "HSET", `{${name}}new`, ...Array.from({ length: 1000 }, (_, n) => `new${n}`));
    expect(await callOnce(at, "HLEN", `{${name}}new`)).toBe(500);
    await callOnce(at, "DEL", `{${name}}new`);
    expect((await callOnce(at, "HGETALL", name)) as unknown[]).toHaveLength(1000);
    expect(formatReply(await callOnce(at, "HGET", name, `${name}998`))).toBe(`${name}999`);
    expect(formatReply(await callOnce(at, "LINDEX", `{${name}}list`, "700"))).toBe(name.repeat(50) + 700);
    expect(formatReply(await callOnce(at, "GET", `${name}:text`))).toBe(name.repeat(150_000));
    expect(Number(await callOnce(at, "TTL", `${name}:text`))).toBeGreaterThan(90_000);
  }
}

it("the CLI writes and reads keys on all shards, and `status` lists the shards", async () => {
  expect(await kvstore("batchput", "d,c,b,e", "4,3,2,5")).toBe("OK\n");
  expect(await kvstore("put", "a", "1")).toBe("OK\n");
  expect(await kvstore("delete", "e")).toBe("OK\n");
  expect(await kvstore("read", "d")).toBe("4\n");
  expect(await kvstore("readrange", "a", "z")).toBe("a: 1\nb: 2\nc: 3\nd: 4\n");
  expect(await kvstore("status")).toMatch(/SHARD +PRIMARY.*\n0 +kvstore-0 +1\/1 +8192 .*\n1 +kvstore-1 +1\/1 +8192 /);
});

it("a backup restores into a different number of shards, and into an unsharded store", async () => {
  await fill(target);
  await callOnce(await primaryOf(1), "FUNCTION", "LOAD", "REPLACE", LIBRARY);
  const { file, keys } = await backup({ target, dir, keep: 1 });
  expect(keys).toBe(KEYS);
  expect(await readdir(dir)).toHaveLength(2);
  await resize(3);
  await callOnce(target, "SET", "since", "1");
  await callOnce(target, "DEL", "a");
  await expect(restore({ target, path: dir, from: "latest", replace: false })).rejects.toThrow(`has ${KEYS} keys`);

  const { verified, replaced } = await restore({ target, path: dir, from: "latest", replace: true });
  expect(verified).toBe(KEYS);
  expect((await checkBackup(replaced as string)).keys).toBe(KEYS);
  expect(await callOnce(target, "EXISTS", "since")).toBe(0);
  await expectFilled(target);
  for (const name of NAMES) expect(await callOnce(target, "FCALL", "one", "1", name)).toBe(1);

  await using solo = await startSolo();
  const alone = targetAt(solo.server.port);
  expect((await restore({ target: alone, path: file, from: "latest", replace: false })).verified).toBe(KEYS);
  await expectFilled(alone);
});

it("backup, readrange and restore see every key exactly once while slots migrate", async () => {
  await fill(target);
  let isMoving = true;
  const moved = resize(3)
    .then(() => resize(1))
    .finally(() => {
      isMoving = false;
    });
  for (let n = 0; isMoving; n++) {
    expect((await backup({ target, dir, keep: 1, now: new Date(n * 1000) })).keys).toBe(KEYS);
    expect((await kvstore("readrange", "a", "z")).match(/^.:text/gm)).toEqual(NAMES.map((name) => `${name}:text`));
    if (n === 0) expect((await restore({ target, path: dir, from: "latest", replace: true })).verified).toBe(KEYS);
  }
  await moved;
  await expectFilled(target);
});

it("an RDB backup contains the keys of all shards, and restores into them", async () => {
  await fill(target);
  const { file } = await backup({ target, dir, keep: 1, format: "rdb" });
  await flush();
  expect((await restore({ target, path: file, from: "latest", replace: false })).verified).toBe(KEYS);
  await expectFilled(target);
});

it("shards refuse a backup with keys outside database 0, but not one whose other databases are empty", async () => {
  await using solo = await startSolo();
  const alone = targetAt(solo.server.port);
  await fill({ ...alone, database: 1 });
  await backup({ target: alone, dir, keep: 1, now: new Date(0) });
  const again = () => restore({ target, path: dir, from: "latest", replace: true });
  await expect(again()).rejects.toThrow(/only database 0.*Nothing was changed/);
  await callOnce(alone, "SWAPDB", "0", "1");
  await backup({ target: alone, dir, keep: 1 });
  expect((await again()).verified).toBe(KEYS);
  await expectFilled(target);
});

it("REPLACEMENT BEGIN on a single shard is refused, since all shards must be restored together", async () => {
  await expect(callOnce(target, "REPLACEMENT", "BEGIN")).rejects.toThrow("must be restored together");
});

it("a restore that completes on only one shard reports the state of each shard", async () => {
  await fill(target);
  const owner = await sharded.ownerOf("a");
  await using rival = await Client.open(targetAt(owner.replica.server.port));
  // Another restore begins in that shard, which ends this one there.
  const sendOf = (owns: OwnsKey) => async (): Promise<void> => {
    if (owns(Buffer.from("a"))) for (const word of ["HOLD", "BEGIN"]) await rival.call("REPLACEMENT", word);
  };
  const restored = withMovesPaused(target, (shards) => replaceInShards(shards, sendOf, { target, dir }));
  const states = [0, 1].map((n) => `shard ${n} ${n === shardsOf(owner).topology.shard ? "unchanged" : "restored"}`);
  await expect(restored).rejects.toThrow(new RegExp(`${states.join(", ")}.* A copy of what was there before is`));
  expect(await callOnce(target, "EXISTS", "a")).toBe(1);
});

it("CLUSTER COUNTKEYSINSLOT counts a slot with 20,000 keys", async () => {
  for (let n = 0; n < 2; n++)
    await callOnce(target, "MSET", ...Array.from({ length: 10_000 }, (_, i) => [`{b}${n}:${i}`, ""]).flat());
  const owner = targetAt((await sharded.ownerOf("b")).replica.server.port);
  expect(await callOnce(owner, "CLUSTER", "COUNTKEYSINSLOT", "3300")).toBe(20_000);
});

it("with a shard lost, a backup needs --allow-missing-slots and does not count as the latest", async () => {
  await using damaged = await ShardedStore.create({ shards: 2, wanted: 2 });
  await damaged.balanced();
  const left = targetAt((await damaged.primary(0)).replica.server.port);
  for (const key of ["a", "b"]) await callOnce(left, "SET", key, key);
  const whole = await backup({ target: left, dir, keep: 1, allowMissingSlots: true });
  const saveRest = () => backup({ target: left, dir, keep: 1, allowMissingSlots: true });
  await damaged.groups[1]?.[Symbol.asyncDispose]();
  await expect(backup({ target: left, dir, keep: 1 })).rejects.toThrow(/No backup was made.*--allow-missing-slots/);
  expect(await saveRest()).toMatchObject({ keys: 1, missing: [[8192, 16_383]] });
  await damaged.addShard(1);
  const { file, missing } = await saveRest();
  expect(missing).toEqual([[8192, 16_383]]);
  expect(await findBackup(dir, "latest")).toBe(whole.file);
  await restore({ target, path: dir, from: basename(file), replace: false });
  expect(await kvstore("readrange", "a", "z")).toBe("b: b\n");
});
