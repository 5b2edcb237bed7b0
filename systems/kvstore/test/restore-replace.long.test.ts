/**
 * `kvstore restore --replace`: the backup replaces all keys in one step, or nothing changes, whichever process dies in
 * between.
 */
import { spawn } from "node:child_process";
import { readdir } from "node:fs/promises";
import { type AddressInfo, createServer } from "node:net";
import { beforeEach, describe, expect, it } from "vitest";
import { backup } from "../src/backup/backup.ts";
import { replaceAll } from "../src/backup/replace.ts";
import { restore } from "../src/backup/restore.ts";
import { Client, callOnce } from "../src/client/client.ts";
import { readStatus } from "../src/client/status.ts";
import { DEFAULT_REQUEST_LIMITS } from "../src/resp/limits.ts";
import { ProcessGroup } from "../src/testing/process-group.ts";
import { tempDir } from "./support/fixtures.ts";
import { Group, type Member } from "./support/group.ts";
import { afterParts } from "./support/restore-hooks.ts";
import { cleanEnv, PROGRAM } from "./support/server-process.ts";
import { startSolo } from "./support/solo-server.ts";

const SOON = { timeout: 30_000, interval: 20 };
const KEYS = 20;
/** So long that each value is sent as a part of its own. */
const VALUE = "x".repeat(300_000);
let dir: string;
beforeEach(() => {
  dir = tempDir();
});

const at = (port: number) => ({ host: "127.0.0.1", port, timeoutMs: 10_000 });
const portOf = ({ replica }: Member) => replica.server.port;
const names = (count: number) => Array.from({ length: count }, (_, n) => `key${n}`);

/**
 * Makes a backup of `KEYS` keys. Afterwards half of them have another value, the others are gone, and there is a new
 * key.
 */
async function changedSince(target: ReturnType<typeof at>): Promise<string> {
  for (const name of names(KEYS)) await callOnce(target, "SET", name, VALUE);
  const { file } = await backup({ target, dir, keep: 3 });
  await callOnce(target, "FLUSHALL");
  await callOnce(target, "MSET", ...names(KEYS / 2).flatMap((name) => [name, "now"]), "since", "now");
  return file;
}
/** Returns which keys are there: the backup's, the later ones, or a mix of both. */
async function content(target: ReturnType<typeof at>): Promise<string> {
  const values = (await callOnce(target, "MGET", ...names(KEYS), "since")) as readonly (Uint8Array | null)[];
  const found = values.map((value) => (value === null ? "-" : value.length === VALUE.length ? "b" : "n")).join("");
  const known = { [`${"b".repeat(KEYS)}-`]: "backup", [`${"n".repeat(KEYS / 2)}${"-".repeat(KEYS / 2)}n`]: "now" };
  return known[found] ?? found;
}
const replaceBy = (target: ReturnType<typeof at>, path: string, more: object = {}) =>
  restore({ target, path, from: "latest", replace: true, ...more });

describe("restore --replace on one server", () => {
  it("changes nothing when it fails in the middle, leaves no copy, and can be run again", async () => {
    await using solo = await startSolo();
    const target = at(solo.server.port);
    const file = await changedSince(target);
    const progress = afterParts(6, () => {
      throw new RangeError("in the middle");
    });
    await expect(replaceBy(target, file, { progress })).rejects.toThrow(
      /did not take place: in the middle\. Nothing was changed\.$/,
    );
    expect(await content(target)).toBe("now");
    expect((await readdir(dir)).filter((name) => name.startsWith("replaced"))).toEqual([]);
    await expect.poll(() => solo.store.staged?.isSuspended, SOON).toBe(true);
    const { verified, replaced = "" } = await replaceBy(target, file);
    expect([verified, await content(target)]).toEqual([KEYS, "backup"]);
    await replaceBy(target, replaced);
    expect(await content(target)).toBe("now");
  });

  it("changes nothing when the disk becomes full in the middle", async () => {
    let isFull = false;
    const disk = { freeBytes: 1e12, refusal: () => (isFull ? "The data disk has room for 0 MiB." : undefined) };
    await using solo = await startSolo({}, { disk });
    const target = at(solo.server.port);
    const file = await changedSince(target);
    const progress = afterParts(6, () => {
      isFull = true;
    });
    await expect(replaceBy(target, file, { progress })).rejects.toThrow(
      /MISCONF .*room for 0 MiB\. Nothing was changed\.$/,
    );
    expect(await content(target)).toBe("now");
    await expect.poll(() => solo.store.staged?.isSuspended, SOON).toBe(true);
  });

  it("reports an unknown outcome if the reply to its final step never arrives", async () => {
    const answers = {
      RESUME: "-ERR unknown subcommand 'RESUME'\r\n",
      BEGIN: "*2\r\n$2\r\nid\r\n:1000\r\n",
      SELECT: "-ERR DB index is out of range\r\n",
      FREEZE: "+OK\r\n",
      RENEW: "+OK\r\n",
      DBSIZE: ":0\r\n",
    };
    const server = createServer((socket) => {
      socket.on("data", (request) => {
        const answer = Object.entries(answers).find(([word]) => String(request).includes(word));
        if (answer) socket.write(answer[1]);
        else socket.destroy();
      });
    });
    await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
    const target = at((server.address() as AddressInfo).port);
    await expect(replaceAll({ target, send: async () => undefined, dir, timeoutMs: 1 })).rejects.toMatchObject({
      code: "uncertain",
      message: expect.stringMatching(/Either all of it is there or nothing has changed\./),
    });
    server.close();
  });

  it("restores tens of thousands of tiny keys", async () => {
    await using solo = await startSolo();
    await using client = await Client.open(solo.target);
    await client.callAll([["MSET", ...Array.from({ length: 40_000 }, (_, n) => [n.toString(36), ""]).flat()]]);
    const { file } = await backup({ target: solo.target, dir, keep: 3 });
    expect(await replaceBy(solo.target, file)).toMatchObject({ verified: 40_000 });
  });

  it("restores an empty backup too", async () => {
    await using solo = await startSolo();
    const target = at(solo.server.port);
    const { file } = await backup({ target, dir, keep: 3 });
    await callOnce(target, "SET", "since", "x");
    expect(await replaceBy(target, file)).toMatchObject({ keys: 0, verified: 0 });
    expect(await callOnce(target, "DBSIZE")).toBe(0);
  });

  it("brings back values that are longer than a request may be", async () => {
    const maxBulkBytes = 100_000;
    await using solo = await startSolo({ limits: { ...DEFAULT_REQUEST_LIMITS, maxBulkBytes } });
    const target = at(solo.server.port);
    for (const letter of "abc") await callOnce(target, "APPEND", "long", letter.repeat(maxBulkBytes));
    await callOnce(target, "APPEND", "long", "d");
    await callOnce(target, "PEXPIREAT", "long", "9000000000000");
    const { file } = await backup({ target, dir, keep: 3 });
    await callOnce(target, "SET", "long", "short");
    expect(await replaceBy(target, file)).toMatchObject({ verified: 1 });
    expect(await callOnce(target, "STRLEN", "long")).toBe(3 * maxBulkBytes + 1);
    expect(await callOnce(target, "PEXPIRETIME", "long")).toBe(9_000_000_000_000);
  });

  it("is refused while a connected member runs an earlier version, and names that member", async () => {
    await using solo = await startSolo({}, { clientAddress: () => `127.0.0.1:${solo.server.port}` });
    const target = at(solo.server.port);
    const file = await changedSince(target);
    const replica = { durableIndex: 0, isFull: false, lagEntries: 0, lagBytes: 0, lagMs: 0 };
    solo.log.become({ replicas: [{ ...replica, id: "kvstore-2", state: "streaming", commandsVersion: 0 }] });
    await expect(replaceBy(target, file)).rejects.toThrow(/older version: kvstore-2 .*upgrade.*Nothing was changed\.$/);
    expect(await content(target)).toBe("now");
    solo.log.become({ replicas: [{ ...replica, id: "kvstore-2", state: "connecting", commandsVersion: 0 }] });
    expect(await replaceBy(target, file)).toMatchObject({ verified: KEYS });
  });

  it("keeps WATCH, SCAN cursors and DBSIZE correct", async () => {
    await using solo = await startSolo();
    const target = at(solo.server.port);
    await callOnce(target, "MSET", "same", "1", "other", "1", ...names(50).flatMap((name) => [name, "1"]));
    const { file } = await backup({ target, dir, keep: 3 });
    await callOnce(target, "SET", "other", "2");
    await using same = await Client.open(target);
    await using other = await Client.open(target);
    await same.call("WATCH", "same");
    await other.call("WATCH", "other");
    const [cursor, seen] = (await same.call("SCAN", "0", "COUNT", "10")) as [Uint8Array, Uint8Array[]];
    expect(await replaceBy(target, file)).toMatchObject({ verified: 52 });
    for (const client of [same, other]) await client.callAll([["MULTI"], ["DBSIZE"]]);
    expect([await same.call("EXEC"), await other.call("EXEC")]).toEqual([[52], null]);
    const [end, rest] = (await same.call("SCAN", cursor, "COUNT", "100")) as [Uint8Array, Uint8Array[]];
    expect([String(end), new Set([...seen, ...rest].map(String)).size]).toEqual(["0", 52]);
  });

  it("refuses invalid input, and discards the uploaded data when the client disconnects", async () => {
    await using solo = await startSolo();
    const target = at(solo.server.port);
    const client = await Client.open(target);
    const [id] = (await client.call("REPLACEMENT", "BEGIN")) as [Uint8Array];
    const part = (...words: (string | Uint8Array)[]) => client.call("REPLACEMENT", "PART", id, ...words);
    await expect(part("1", "key", "", "v")).rejects.toThrow(/^GONE not all parts/);
    await expect(part("0", "key", "")).rejects.toThrow(/syntax/);
    await expect(part("0", "key", "-5", "v")).rejects.toThrow(/not an integer or out of range/);
    await expect(part("0", "k".repeat(1901), "", "v")).rejects.toThrow(/key is longer/);
    await expect(client.call("REPLACEMENT", "FINISH", "other", "0")).rejects.toThrow(/^GONE this restore was given up/);
    await expect(client.call("REPLACEMENT", "FINISH", id, "7")).rejects.toThrow(/^GONE not all parts/);
    await part("0", "key", "", "v");
    expect(solo.store.staged).toMatchObject({ parts: 1, keys: 1 });
    await client[Symbol.asyncDispose]();
    await expect.poll(() => solo.store.staged, SOON).toBeUndefined();
    expect(await callOnce(target, "DBSIZE")).toBe(0);
    await using again = await Client.open(target);
    await again.call("MULTI");
    await expect(again.call("REPLACEMENT", "BEGIN")).rejects.toThrow(/inside MULTI/);
  });
});

describe("restore --replace on three members", () => {
  const IDS = ["kvstore-0", "kvstore-1", "kvstore-2"];
  /** A primary that stalls for a second must not be replaced, since that ends its restore. */
  const flags = ["--fast-failover=false"];

  it("changes nothing when its process is killed; a member that joins midway has the same data as the others", {
    timeout: 120_000,
  }, async () => {
    await using group = await Group.create(...flags);
    for (const id of IDS.slice(0, 2)) await group.start(id);
    const primary = await group.settled();
    const target = at(portOf(primary));
    const file = await changedSince(target);
    const staged = () => group.members.map(({ replica }) => replica.store.staged?.parts ?? 0);
    // This client gets no further than half of the backup.
    const slow = await Client.open(target);
    const [id] = (await slow.call("REPLACEMENT", "BEGIN")) as [Uint8Array];
    for (let n = 0; n < KEYS / 2; n++) await slow.call("REPLACEMENT", "PART", id, String(n), `key${n}`, "", VALUE);
    await group.start("kvstore-2");
    await group.settled();
    await expect.poll(staged, SOON).toEqual([KEYS / 2, KEYS / 2, KEYS / 2]);
    expect(await content(target)).toBe("now");
    // Another restore takes its place, and is killed.
    const argv = [PROGRAM, "--port", String(target.port), "restore", file, "--replace"];
    const child = spawn(process.execPath, argv, { env: cleanEnv(), stdio: "ignore" });
    const isOther = () => primary.replica.store.staged !== undefined && primary.replica.store.staged.id !== String(id);
    await expect.poll(isOther, { ...SOON, interval: 1 }).toBe(true);
    child.kill("SIGKILL");
    await expect.poll(() => group.members.every(({ replica }) => replica.store.staged?.isSuspended), SOON).toBe(true);
    expect(await content(target)).toBe("now");
    await expect(slow.call("REPLACEMENT", "FINISH", id, String(KEYS / 2))).rejects.toThrow(/^GONE/);
    await slow[Symbol.asyncDispose]();
    expect(await replaceBy(target, file)).toMatchObject({ verified: KEYS });
    // Every member has the backup once it has applied this entry.
    const { index } = primary.replica.store.applied();
    for (const { replica } of group.members) {
      await expect.poll(() => replica.store.applied().index, SOON).toBeGreaterThanOrEqual(index);
      expect(replica.store.reader().size).toBe(KEYS);
      expect(replica.store.reader().get(Buffer.from("key7"))?.length).toBe(VALUE.length + 1);
    }
  });

  it("changes nothing if the primary is killed before the final step, and is atomic if killed during it", {
    timeout: 120_000,
  }, async () => {
    // The Lease outlasts a stall. A killed primary is replaced when it ends.
    await using group = new ProcessGroup({ dir, leaseMs: 6000, flags });
    for (const id of IDS) await group.start(id);
    const inSync = async () => (await group.status())?.inSync.length;
    await expect.poll(inSync, SOON).toBe(IDS.length);
    const primary = async () => at((await group.holder())?.port ?? 0);
    const file = await changedSince(await primary());
    const killed = async () => {
      const victim = await group.holder();
      await victim?.kill("SIGKILL");
      await expect.poll(async () => (await group.status())?.role, SOON).toBe("primary");
      return victim?.id ?? "";
    };
    let victim = Promise.resolve("");
    const progress = afterParts(6, () => {
      victim = killed();
    });
    await expect(replaceBy(await primary(), file, { progress, waitMs: 0 })).rejects.toThrow(/Nothing was changed\.$/);
    await group.start(await victim);
    await expect.poll(inSync, SOON).toBe(IDS.length);
    expect(await content(await primary())).toBe("now");
    // By itself, it finds the next primary and goes on there.
    const killing = afterParts(2, () => {
      victim = killed();
    });
    const { notes, replaced = "" } = await replaceBy(await primary(), file, { progress: killing });
    expect([notes.at(-1), await content(await primary())]).toEqual([expect.stringContaining("went on"), "backup"]);
    await group.start(await victim);
    await expect.poll(inSync, SOON).toBe(IDS.length);
    await replaceBy(await primary(), replaced);
    // Ask through another member, which tells the client where the next primary is.
    const holder = await group.holder();
    const other = group.members.find(({ id }) => id !== holder?.id);
    const { file: before } = await backup({ target: await primary(), dir, keep: 3, now: new Date("2100-01-01") });
    const client = await Client.open(await primary());
    const [id] = (await client.call("REPLACEMENT", "BEGIN")) as [Uint8Array];
    for (let n = 0; n < KEYS; n++) await client.call("REPLACEMENT", "PART", id, String(n), `key${n}`, "", VALUE);
    const last = client.call("REPLACEMENT", "FINISH", id, String(KEYS)).catch(() => "open");
    await killed();
    const answer = await last;
    const knownPrimary = async () => (await readStatus(at(other?.port ?? 0))).primary;
    await expect.poll(knownPrimary, SOON).toBe((await group.holder())?.id);
    const again = await callOnce(at(other?.port ?? 0), "REPLACEMENT", "FINISH", id, String(KEYS)).catch(String);
    expect(await content(await primary())).toBe(again === KEYS ? "backup" : "now");
    if (answer !== "open") expect(again).toBe(KEYS);
    expect(await replaceBy(await primary(), before)).toMatchObject({ file: before });
    expect(await content(await primary())).toBe("now");
  });
});
