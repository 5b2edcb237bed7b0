/**
 * Restores backups, reads them back and compares them. A damaged file must be refused with the reason, and nothing may
 * change.
 */
import { cp, mkdir, open, readdir, readFile, truncate, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { beforeEach, describe, expect, it } from "vitest";
import { backup } from "../src/backup/backup.ts";
import { checkBackup } from "../src/backup/backup-file.ts";
import { restore } from "../src/backup/restore.ts";
import { restoreOffline } from "../src/cli/restore-offline.ts";
import { callOnce } from "../src/client/client.ts";
import { soloPerTest, tempDir } from "./support/fixtures.ts";
import { startProcess } from "./support/server-process.ts";

let dir: string;
const solo = soloPerTest();
beforeEach(() => {
  dir = tempDir();
});

const send = (...words: (string | Uint8Array)[]) => callOnce(solo.target, ...words);
const KEYS = 500;
const BINARY = Buffer.from([0, 255, 13, 10, 36]);

/** A kvstore with plain, binary, expiring and expired keys, and its backup. */
async function backedUp(): Promise<string> {
  await send("MSET", ...Array.from({ length: KEYS }, (_, n) => [`key${n}`, `value${n}`.repeat(20)]).flat());
  await send("SET", BINARY, BINARY);
  await send("SET", "later", "v", "PX", "100000000");
  return (await backup({ target: solo.target, dir, keep: 3 })).file;
}
const again = (options: object = {}) =>
  restore({ target: solo.target, path: dir, from: "latest", replace: true, ...options });

describe("a restore", () => {
  it("brings back every key with its TTL, and removes keys written since the backup", async () => {
    const file = await backedUp();
    await send("MSET", "key1", "changed", "since", "x");
    await send("DEL", "key2");
    const result = await again();
    expect(result).toMatchObject({ file, keys: KEYS + 2, verified: KEYS + 2 });
    expect(await send("GET", "key1")).toEqual(Buffer.from("value1".repeat(20)));
    expect(await send("MGET", "since", "key2")).toEqual([null, Buffer.from("value2".repeat(20))]);
    expect(await send("GET", BINARY)).toEqual(BINARY);
    expect(Number(await send("PTTL", "later"))).toBeGreaterThan(90_000_000);
  });

  it("brings collections of any size back, into an empty kvstore too", async () => {
    await send("HSET", "large", ...Array.from({ length: 2000 }, (_, n) => `f${n}`));
    await send("HSET", "long", "field", "x".repeat(3_000_000), "y".repeat(3000), "1");
    await send("SADD", "small", "a", "b");
    await send("XADD", "stream", "1-1", "f", "v");
    await send("HSET", "gone", ...Array.from({ length: 2000 }, (_, n) => `f${n}`));
    await send("DEL", "gone");
    await backedUp();
    const wanted = await send("HGETALL", "large");
    for (const prepare of [() => send("HSET", "large", "since", "1"), () => send("FLUSHALL")]) {
      await prepare();
      expect(await again({ replace: Number(await send("DBSIZE")) > 0 })).toMatchObject({ verified: KEYS + 6 });
      expect(await send("HGETALL", "large")).toEqual(wanted);
      expect(await send("HSTRLEN", "long", "field")).toBe(3_000_000);
      expect(await send("SISMEMBER", "small", "a")).toBe(1);
      expect(await send("XLEN", "stream")).toBe(1);
    }
    await send("HSET", "large", "f0", "changed");
    expect(await send("HLEN", "large")).toBe(1000);
  });

  it("replaces the data from a backup file that was renamed, and saves the old data next to it", async () => {
    const renamed = join(dir, "monday.bak");
    await cp(await backedUp(), renamed);
    const { verified, replaced = "" } = await again({ path: renamed });
    expect([verified, dirname(replaced)]).toEqual([KEYS + 2, dir]);
  });

  it("saves the data that it replaces as a backup, which can be restored in turn", async () => {
    await backedUp();
    await send("SET", "since", "x");
    const { replaced = "" } = await again();
    await again({ path: replaced });
    expect(await send("GET", "since")).toEqual(Buffer.from("x"));
  });

  it("leaves out keys that have expired meanwhile", async () => {
    await backedUp();
    const { verified } = await again({ now: () => Date.now() + 200_000_000 });
    expect(verified).toBe(KEYS + 1);
    expect(await send("EXISTS", "later")).toBe(0);
  });

  it("refuses a kvstore that has keys, unless --replace is given", async () => {
    await backedUp();
    await expect(again({ replace: false })).rejects.toThrow(`has ${KEYS + 2} keys. Nothing was changed`);
    expect(await send("DBSIZE")).toBe(KEYS + 2);
  });

  it("lists the available backups if the requested one does not exist", async () => {
    await backedUp();
    await expect(again({ from: "kvstore-other" })).rejects.toThrow(/no backup kvstore-other. It has: kvstore-2/);
    await expect(again({ path: join(dir, "nowhere") })).rejects.toThrow(/does not exist/);
  });
});

/** Changes one byte. */
async function alter(file: string, at: number): Promise<void> {
  const handle = await open(file, "r+");
  const byte = Buffer.alloc(1);
  await handle.read(byte, 0, 1, at);
  await handle.write(Buffer.from([(byte[0] as number) ^ 1]), 0, 1, at);
  await handle.close();
}

describe("a damaged backup is refused, and nothing is changed", () => {
  it.each<[string, (file: string) => Promise<void>, RegExp]>([
    ["cut short", async (file) => truncate(file, (await readFile(file)).length - 40), /cut short|impossible/],
    ["truncated at a frame boundary", async (file) => truncate(file, (await readFile(file)).length - 15), /cut short/],
    ["empty", (file) => truncate(file, 0), /cut short/],
    ["altered in a value", (file) => alter(file, 2000), /checksum does not match/],
    ["altered in its header", (file) => alter(file, 12), /checksum does not match/],
    [
      "not a backup at all",
      (file) => writeFile(file, "PK\u0003\u0004 an archive of something".repeat(10)),
      /impossible|checksum/,
    ],
    ["not a backup at all, and short", (file) => writeFile(file, "hello"), /of another kind/],
    ["longer than it was", (file) => writeFile(file, "more", { flag: "a" }), /cut short|not in order/],
  ])("%s", async (_, damage, reason) => {
    const file = await backedUp();
    await damage(file);
    await send("SET", "since", "x");
    await expect(again()).rejects.toThrow(reason);
    await expect(again()).rejects.toThrow("is refused, and nothing was changed");
    expect(await send("DBSIZE")).toBe(KEYS + 3);
  });

  it("valid, but not the one that its SHA-256 file describes", async () => {
    const file = await backedUp();
    await send("SET", "since", "x");
    const other = (await backup({ target: solo.target, dir: join(dir, "other"), keep: 1 })).file;
    await cp(other, file);
    await expect(again()).rejects.toThrow(/SHA-256.*has changed since/);
  });
});

it("each backup gets a SHA-256 file, and retention deletes both together", async () => {
  const first = await backedUp();
  expect(await readFile(`${first}.sha256`, "utf8")).toContain((await checkBackup(first)).sha256);
  await backup({ target: solo.target, dir, keep: 1, now: new Date("2100-01-01") });
  expect(await readdir(dir)).toEqual([
    expect.stringMatching(/^kvstore-2100.*kvbackup$/),
    expect.stringMatching(/sha256$/),
  ]);
});

describe("an offline restore", () => {
  it("fills an empty folder that a server then serves", async () => {
    await backedUp();
    const dataDir = join(dir, "data");
    expect(await restoreOffline({ dataDir, path: dir, from: "latest" })).toMatchObject({ verified: KEYS + 2 });
    const server = await startProcess(dataDir);
    try {
      const target = { host: "127.0.0.1", port: server.port, timeoutMs: 5000 };
      expect(await callOnce(target, "GET", "key7")).toEqual(Buffer.from("value7".repeat(20)));
    } finally {
      await server.kill("SIGTERM");
    }
  });

  it("accepts a new ext4 volume, and keeps its lost+found also after a failure", async () => {
    const [path, dataDir] = [await backedUp(), join(dir, "volume")];
    await mkdir(join(dataDir, "lost+found"), { recursive: true });
    await expect(restoreOffline({ dataDir, path: `${path}.absent`, from: "latest" })).rejects.toThrow(/does not exist/);
    expect(await readdir(dataDir)).toEqual(["lost+found"]);
    await restoreOffline({ dataDir, path, from: "latest" });
    expect(await readdir(dataDir)).toEqual(expect.arrayContaining(["lost+found", "state"]));
  });

  it("refuses a folder that is not empty, and a damaged backup, leaving nothing behind", async () => {
    const file = await backedUp();
    await expect(restoreOffline({ dataDir: dir, path: file, from: "latest" })).rejects.toThrow(/not empty/);
    await expect(restoreOffline({ dataDir: file, path: file, from: "latest" })).rejects.toThrow(/as a folder/);
    await alter(file, 2000);
    await expect(restoreOffline({ dataDir: join(dir, "data"), path: file, from: "latest" })).rejects.toThrow(
      /checksum/,
    );
    expect(await readdir(dir)).not.toContain("data");
  });
});
