/** Tests a disk that is really full: a small tmpfs, which only root may mount. */

import { execFileSync, spawnSync } from "node:child_process";
import { existsSync } from "node:fs";
import { rm, statfs, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { freePort } from "@coracle/testing";
import { afterEach, beforeEach, expect, it } from "vitest";
import { backup } from "../src/backup/backup.ts";
import { Client, formatReply } from "../src/client/client.ts";
import { readStatus } from "../src/client/status.ts";
import { ProcessGroup } from "../src/testing/process-group.ts";
import { tempDir } from "./support/fixtures.ts";
import { type ServerProcess, startProcess } from "./support/server-process.ts";

const SOON = { timeout: 30_000, interval: 100 };
const SIZE_MIB = 24;
let disk: string;
let isMounted = false;
let server: ServerProcess | undefined;

beforeEach(() => {
  disk = tempDir();
  const { status, stderr } = spawnSync("mount", ["-t", "tmpfs", "-o", `size=${SIZE_MIB}m`, "tmpfs", disk]);
  isMounted = status === 0;
  if (!isMounted) console.warn(`SKIPPED: tests of a full disk need to mount a tmpfs: ${stderr}`);
});
afterEach(async () => {
  await server?.kill("SIGKILL");
  server = undefined;
  if (isMounted) execFileSync("umount", ["-l", disk]);
});

const target = (port: number) => ({ host: "127.0.0.1", port, timeoutMs: 20_000 });
const open = (port: number) => Client.open(target(port));
/** Fills the disk. */
const fill = () => spawnSync("dd", ["if=/dev/zero", `of=${join(disk, "filler")}`, "bs=4k"]);
const empty = () => rm(join(disk, "filler"));

/**
 * Writes until the disk's reserve is reached; returns how many keys were acknowledged, and the refusal. On a busy
 * machine, the log takes much of the disk for a moment. So only a refusal that lasts counts.
 */
async function writeUntilRefused(client: Client): Promise<{ readonly count: number; readonly refusal: string }> {
  const write = (count: number) => client.call("SET", `key:${count}`, "x".repeat(50_000)).then(formatReply, String);
  for (let count = 0; ; count++) {
    if ((await write(count)) === "OK") continue;
    await delay(2000);
    const refusal = await write(count);
    if (refusal !== "OK") return { count, refusal };
  }
}

it("a disk that kvstore filled still accepts deletes, also after a crash, and then writes again", async (context) => {
  if (!isMounted) return context.skip();
  server = await startProcess(join(disk, "data"));
  const { count, refusal } = await writeUntilRefused(await open(server.port));
  expect(refusal).toMatch(/MISCONF.*reserve/);
  // Most of the disk must hold data, not the log.
  expect(count * 50_000).toBeGreaterThan((SIZE_MIB / 2) * 2 ** 20);
  await server.kill("SIGKILL");
  server = await startProcess(join(disk, "data"));
  const client = await open(server.port);
  expect(await client.call("DBSIZE")).toBe(count);
  const removals = [...Array(count).keys()].map((at) =>
    at % 2 === 0 ? ["DEL", `key:${at}`] : ["EXPIREAT", `key:${at}`, "1"],
  );
  expect(new Set(await client.callAll(removals))).toEqual(new Set([1]));
  expect(await client.call("DBSIZE")).toBe(0);
  await expect.poll(() => client.call("SET", "after", "1").then(formatReply, String), SOON).toBe("OK");
  // About as much fits as before. The data file never shrinks, but its free pages are used again.
  const again = await writeUntilRefused(client);
  expect(again.count).toBeGreaterThan(count * 0.8);
  expect(await client.call("FLUSHALL").then(formatReply)).toBe("OK");
  await expect.poll(() => client.call("SET", "after", "1").then(formatReply, String), SOON).toBe("OK");
});

it("a disk that is nearly filled by a data file with free pages keeps accepting writes", async (context) => {
  if (!isMounted) return context.skip();
  server = await startProcess(join(disk, "data"));
  const client = await open(server.port);
  const accepted = (key: string) =>
    expect.poll(() => client.call("SET", key, "x".repeat(50_000)).then(formatReply, String), SOON).toBe("OK");
  for (let i = 0; i < 350; i++) await accepted(`old:${i}`);
  for (let i = 0; i < 350; i++) await client.call("DEL", `old:${i}`);
  // The freed pages can be reused two transactions later.
  for (let i = 0; i < 40; i++) await accepted("first");
  // Less is left than the log takes before it is cut for its length.
  const logKib = () => Number.parseInt(execFileSync("du", ["-sk", join(disk, "data", "log")]).toString(), 10);
  await expect.poll(logKib, SOON).toBeLessThan(1300);
  const { bavail, bsize } = await statfs(disk);
  await writeFile(join(disk, "filler"), Buffer.alloc(bavail * bsize - (1400 - logKib()) * 1024));
  for (let i = 0; i < 40; i++) await accepted(`new:${i}`);
});

it("a disk without a single free block accepts writes again once the log has been truncated", async (context) => {
  if (!isMounted) return context.skip();
  // A member writes its data file when it stops. So all that follows fits into the free pages of that.
  for (const value of ["x".repeat(1_000_000), "small", "smaller", "last"]) {
    server = await startProcess(join(disk, "data"));
    await using client = await open(server.port);
    for (let i = 0; i < 7; i++) await client.call("SET", "key", value);
    await server.kill("SIGTERM");
  }
  server = await startProcess(join(disk, "data"));
  const client = await open(server.port);
  // Otherwise the log could be cut meanwhile, and the filler would take that room too.
  server.child.kill("SIGSTOP");
  fill();
  server.child.kill("SIGCONT");
  const freeMib = async () => statfs(disk).then(({ bavail, bsize }) => (bavail * bsize) / 2 ** 20);
  await expect.poll(freeMib, SOON).toBeGreaterThan(4);
  await expect.poll(() => client.call("SET", "after", "1").then(formatReply, String), SOON).toBe("OK");
  await server.kill("SIGKILL");
  server = await startProcess(join(disk, "data"));
  expect(await (await open(server.port)).call("MGET", "key", "after").then(String)).toBe("last,1");
});

it("a disk that fills without warning makes writes wait or fail, never get lost, and they resume once there is room", async (context) => {
  if (!isMounted) return context.skip();
  server = await startProcess(join(disk, "data"), "--disk-reserve-mib", "0");
  const { port } = server;
  const client = await open(port);
  const acknowledged: string[] = [];
  for (let i = 0; i < 200; i++) {
    await client.call("SET", `before${i}`, "v".repeat(1000));
    acknowledged.push(`before${i}`);
  }
  fill();
  // This write needs more room than the log has reserved, so it waits. If the data file has met the full disk before,
  // it is refused.
  const waiting = await open(port);
  const held = waiting.call("SET", "held", "v".repeat(2_000_000)).then(formatReply, String);
  await expect.poll(async () => (await readStatus(target(port))).blocked, SOON).toMatch(/full/);
  expect(await client.call("SET", "refused", "1").then(formatReply, String)).toMatch(/MISCONF.*disk.*full/);
  expect(formatReply(await client.call("GET", "before7"))).toBe("v".repeat(1000));
  await empty();
  const outcome = await held;
  expect(outcome).toMatch(/^OK$|MISCONF.*full/);
  if (outcome === "OK") acknowledged.push("held");
  await expect.poll(() => client.call("SET", "after", "1").then(formatReply, String), SOON).toBe("OK");
  await server.kill("SIGKILL");
  server = await startProcess(join(disk, "data"), "--disk-reserve-mib", "0");
  const again = await open(server.port);
  const values = (await again.call("MGET", ...acknowledged, "after")) as readonly unknown[];
  expect(values.filter((value) => value === null)).toEqual([]);
  expect(await again.call("GET", "refused")).toBeNull();
});

it("if the data file hits the full disk first, the status gives that as the reason for refused writes", async (context) => {
  if (!isMounted) return context.skip();
  server = await startProcess(join(disk, "data"), "--disk-reserve-mib", "0");
  const { port } = server;
  const client = await open(port);
  await client.call("SET", "before", "1");
  fill();
  // The log still has room for this one. Only the data file can refuse it, if it has met the full disk by now.
  expect(await client.call("SET", "small", "1").then(formatReply, String)).toMatch(/^OK$|MISCONF.*\/state is full/);
  await expect.poll(async () => (await readStatus(target(port))).blocked, SOON).toMatch(/data.*full/);
  await empty();
  await expect.poll(() => client.call("SET", "after", "1").then(formatReply, String), SOON).toBe("OK");
  expect((await readStatus(target(port))).blocked).toBeUndefined();
});

it("a full disk under one of three members drops it from the in-sync set, writes continue, and it catches up", {
  timeout: 120_000,
}, async (context) => {
  if (!isMounted) return context.skip();
  const others = tempDir();
  // The first member's folder is on the small disk.
  await using group = new ProcessGroup({
    dir: others,
    dirs: { "kvstore-0": join(disk, "kvstore-0") },
    flags: ["--disk-reserve-mib", "0", "--fast-failover=false"],
    // Outlasts a stall, so that the primary stays.
    leaseMs: 6000,
  });
  for (const id of ["kvstore-0", "kvstore-1", "kvstore-2"]) await group.start(id);
  await expect.poll(async () => (await group.status())?.inSync.length, SOON).toBe(3);
  fill();
  const written = async (key: string) => {
    const holder = await group.holder();
    if (!holder) return "none";
    await using client = await open(holder.port);
    return await client.call("SET", key, "v".repeat(100_000)).then(formatReply, String);
  };
  await expect.poll(() => written("while-full"), SOON).toBe("OK");
  expect((await group.status())?.primary).not.toBe("kvstore-0");
  await expect.poll(async () => (await group.status())?.inSync, SOON).not.toContain("kvstore-0");
  // The member tries to join again and again while its disk is full. Nobody may wait for it.
  for (let i = 0; i < 10; i++) expect(await written(`meanwhile-${i}`)).toBe("OK");
  await empty();
  await expect.poll(async () => (await group.status())?.inSync.length, SOON).toBe(3);
});

it("a member with a much smaller disk rejoins by itself once the data fits again", {
  timeout: 120_000,
}, async (context) => {
  if (!isMounted) return context.skip();
  const others = tempDir();
  const lines: string[] = [];
  await using group = new ProcessGroup({
    dir: others,
    dirs: { "kvstore-2": join(disk, "kvstore-2") },
    // The client stays with the first primary.
    leaseMs: 15_000,
    flags: ["--fast-failover=false"],
    onLine: (_, line) => lines.push(line),
  });
  for (const id of ["kvstore-0", "kvstore-1", "kvstore-2"]) await group.start(id);
  await expect.poll(async () => (await group.status())?.inSync.length, SOON).toBe(3);
  const holder = await group.holder();
  const client = await open(holder?.port ?? 0);
  const keys = Array.from({ length: 400 }, (_, i) => `key:${i}`);
  for (const key of keys)
    expect(await client.call("SET", key, "v".repeat(100_000)).then(formatReply, String)).toBe("OK");
  await expect.poll(async () => (await group.status())?.inSync.length, SOON).toBe(2);
  const tooSmall = () => lines.filter((line) => line.includes("too small for the primary's data")).length;
  // As long as the primary's log has what the member lacks, the member waits for room to append that.
  const busy = async () => {
    expect(group.members, `a member has ended: ${lines.at(-1)}`).toHaveLength(3);
    await client.call("SET", "key:0", "v".repeat(100_000));
    return tooSmall();
  };
  await expect.poll(busy, SOON).toBeGreaterThan(0);
  for (const key of keys) expect(await client.call("DEL", key)).toBe(1);
  await client.call("SET", "after", "1");
  await expect.poll(async () => (await group.status())?.inSync.length, SOON).toBe(3);
  // Each side logs this once, however often the member tried.
  expect(tooSmall()).toBe(2);
});

it("a disk without room for both the damaged files and a new copy is repaired", {
  timeout: 120_000,
}, async (context) => {
  if (!isMounted) return context.skip();
  const dir = join(disk, "kvstore-1");
  await using group = new ProcessGroup({
    dir: tempDir(),
    dirs: { "kvstore-1": dir },
    replicationPorts: { "kvstore-1": await freePort() },
    leaseMs: 15_000,
    flags: ["--fast-failover=false"],
  });
  const [intact, victim] = await Promise.all([group.start("kvstore-0"), group.start("kvstore-1")]);
  const inSync = async () => (await group.status())?.inSync.length;
  await expect.poll(inSync, SOON).toBe(2);
  await victim.kill("SIGTERM");
  await expect.poll(inSync, SOON).toBe(1);
  await using client = await open(intact.port);
  for (let i = 0; i < 80; i++) await client.call("SET", `key:${i}`, "v".repeat(100_000));
  await writeFile(join(dir, "state", "data.mdb"), Buffer.alloc(16 * 2 ** 20, 7));
  const repaired = await group.start("kvstore-1");
  await expect.poll(inSync, SOON).toBe(2);
  // A backup needs all keys in the data file, and not just in memory.
  const copy = { target: target(repaired.port), dir: tempDir(), keep: 1 };
  await expect.poll(async () => (await backup(copy)).keys, SOON).toBe(80);
  await expect.poll(inSync, SOON).toBe(2);
  expect(existsSync(join(dir, "quarantine"))).toBe(false);
});
