/** Members that have lost their disks install the archive themselves. */
import { existsSync } from "node:fs";
import { rename, rm } from "node:fs/promises";
import { join } from "node:path";
import { installBackup } from "@coracle/backup/archive";
import { eventually, until } from "@coracle/testing";
import { expect, test } from "vitest";
import { operation } from "../src/store/apply/operations.ts";
import { encodeEntry } from "../src/store/encoding/entry.ts";
import { moment, startArchive } from "./support/archive.ts";
import { callOn, ShardedStore } from "./support/shards.ts";

/** "a" and "b" are in different shards. Each has one value in the base backup, and a later one in the log. */
async function archivedStore(options) {
  const store = await ShardedStore.create(options);
  if (options.wanted) await store.balanced();
  const call = async (name, key, ...args) =>
    String(await callOn(await (options.wanted ? store.ownerOf(key) : store.primary(0)), name, key, ...args));
  for (const key of "ab") await call("SET", key, "base");
  const archive = await startArchive(store);
  for (const key of "ab") await call("APPEND", key, "+log");
  const restarts: Promise<unknown>[] = [];
  const site = {
    ...{ store, archive, call },
    members: () => store.groups.flatMap(({ members }) => members),
    values: () => Promise.all(["a", "b"].map((key) => call("GET", key))),
    /** Runs while a member that has committed its copy is down. */
    beforeRestart: async (_id: string, _dir: string): Promise<unknown> => undefined,
    async loseDisks(...shards: number[]) {
      await archive.flush();
      const lost = shards.flatMap((shard) => store.groups[shard].members.map(({ id, stop }) => ({ id, stop, shard })));
      await Promise.all(lost.map(({ stop }) => stop()));
      for (const { id, shard } of lost) {
        const dir = store.groups[shard].dirOf(id);
        await rm(dir, { recursive: true });
        const { replica, stop } = await store.start(shard, id);
        const restart = () =>
          stop()
            .then(() => site.beforeRestart(id, dir))
            .then(() => store.start(shard, id));
        replica.mustRestart.addEventListener("abort", () => restarts.push(restart()));
      }
    },
    install: (more = {}) =>
      installBackup(archive.system, { ...archive.options, recordIn: archive.options.destination, ...more }),
    async [Symbol.asyncDispose]() {
      await Promise.all(restarts);
      await archive[Symbol.asyncDispose]();
      await store[Symbol.asyncDispose]();
    },
  };
  return site;
}

test("three members found a new store on their copies, which is archived and can be restored again", async () => {
  await using site = await archivedStore({ shards: 1, members: 3 });
  const { store, archive, call } = site;
  await call("CONFIG", "SET", "maxmemory-samples", "7");
  expect((await site.install()).unsuited).toMatch(/is part of a running store/);
  await site.loseDisks(0);
  // As after a crash between the two moves.
  site.beforeRestart = async (id, dir) => {
    if (id !== "kvstore-1") return;
    await rm(join(dir, "state"), { recursive: true });
    await rename(join(dir, "installed/state"), join(dir, "state"));
  };
  const first = await site.install();
  expect(first).toMatchObject({ outcome: "installed", summary: "2 keys" });
  await store.groups[0].settled();
  await call("APPEND", "a", "+new");
  expect(await call("CONFIG", "GET", "maxmemory-samples")).not.toContain("7");
  for (const { replica } of site.members())
    expect([replica.log.dataId, replica.guard.copiedBytes()]).toEqual([first.newStore, undefined]);
  expect(await site.install()).toMatchObject({ outcome: "repeated" });

  // This time no write follows the base backup.
  await archive.takeBase();
  await site.loseDisks(0);
  expect(await site.install()).toMatchObject({ outcome: "installed", summary: "2 keys", store: first.newStore });
  expect(await site.values()).toEqual(["base+log+new", "base+log"]);
  await archive.flush();
  expect(await archive.stringsAt()).toEqual(["a=base+log+new", "b=base+log"]);
});

/** A new store that serves, beside the archive of a lost one. Its first restore is killed right before the commit. */
async function newStoreBeside(lost, options) {
  await lost.archive.flush();
  const store = await ShardedStore.create(options);
  if (options.wanted) await store.balanced();
  const archive = await startArchive(store);
  const restarts: Promise<unknown>[] = [];
  for (const [shard, { members }] of store.groups.entries())
    for (const { id, replica, stop } of members) {
      const restart = async () => {
        await site.beforeStop(replica);
        await stop();
        await store.start(shard, id);
      };
      replica.mustRestart.addEventListener("abort", () => restarts.push(restart()));
    }
  const from = { ...lost.archive.options, store: lost.archive.status().store };
  const site = {
    beforeStop: async (_replica): Promise<unknown> => undefined,
    call: async (name, key, ...args) =>
      String(await callOn(await (options.wanted ? store.ownerOf(key) : store.primary(0)), name, key, ...args)),
    install: () => installBackup(archive.system, from),
    async [Symbol.asyncDispose]() {
      await Promise.all(restarts);
      await archive[Symbol.asyncDispose]();
      await store[Symbol.asyncDispose]();
    },
  };
  const command = new AbortController();
  const review = () => {
    command.abort(new Error("killed"));
    return { summary: "" };
  };
  const { install } = archive.system;
  const survey = async (...args) => ({ ...(await install.survey(...args)), review });
  const killed = { ...archive.system, install: { ...install, survey } };
  await expect(installBackup(killed, { ...from, signal: command.signal })).rejects.toThrow("killed");
  return site;
}

test.each([
  { shards: 1, members: 3 },
  { shards: 2, wanted: 2 },
])("a new store that serves installs the archive, while a client retries: %j", async (options) => {
  await using lost = await archivedStore({ ...options, members: 1 });
  await using site = await newStoreBeside(lost, options);
  await expect(site.call("SET", "c", "early")).rejects.toThrow("LOADING");
  const writing = eventually(() => site.call("SET", "c", "new"), undefined, 120_000);
  expect(await site.install()).toMatchObject({ outcome: "installed", summary: "2 keys" });
  await writing;
  expect(await Promise.all([..."abc"].map((key) => site.call("GET", key)))).toEqual(["base+log", "base+log", "new"]);
});

test("a write that was under way, and is acknowledged after the order to commit, stays", async () => {
  await using lost = await archivedStore({ shards: 1 });
  await using site = await newStoreBeside(lost, { shards: 1 });
  site.beforeStop = ({ log }) => log.propose(encodeEntry(Date.now(), [operation("append", "c", "late")]));
  await expect(site.install()).rejects.toThrow("is part of a running store");
  expect(await site.call("GET", "c")).toBe("late");
});

test("a store that was emptied by mistake does not install its own archive", async () => {
  await using site = await archivedStore({ shards: 1 });
  await site.call("FLUSHALL", "SYNC");
  expect(await site.install()).toEqual({ unsuited: "kvstore-0 is part of a running store" });
});

test("nothing is installed while a member that the Lease names is silent", async () => {
  await using site = await archivedStore({ shards: 1 });
  await site.loseDisks(0);
  const [{ election }] = site.members();
  const name = "coracle.dev/in-sync";
  await until(() => election.observed !== undefined, "the Lease");
  const record = { ...JSON.parse(election.observed.annotations[name]), members: ["kvstore-0", "kvstore-7"] };
  await site.store.groups[0].annotate(name, JSON.stringify(record));
  await until(() => election.observed.annotations[name].includes("kvstore-7"), "the new record");
  expect(await site.install({ findMembersMs: 0 })).toEqual({ unsuited: "kvstore-7 does not answer" });
});

test("an earlier moment is installed, with the number of keys that have expired since", async () => {
  await using site = await archivedStore({ shards: 1 });
  await site.call("SET", "lock", "mine", "PX", "2000");
  const toTimeMs = await moment();
  await site.call("DEL", "a");
  await eventually(async () => expect(await site.call("EXISTS", "lock")).toBe("0"));
  await site.loseDisks(0);
  expect(await site.install({ toTimeMs })).toMatchObject({ summary: "3 keys, of which 1 expired since" });
  expect(await site.values()).toEqual(["base+log", "base+log"]);
});

test("keys that the members would evict are not installed, and their copy is deleted", async () => {
  await using site = await archivedStore({ shards: 1 });
  await site.call("SET", "large", "x".repeat(20_000));
  site.store.groups[0].addArguments("--maxmemory", "10kb", "--maxmemory-policy", "allkeys-lru");
  await site.loseDisks(0);
  expect(await site.install()).toEqual({ unsuited: "the keys exceed maxmemory" });
  expect(existsSync(join(site.store.groups[0].dirOf("kvstore-0"), "install"))).toBe(false);
});

test("all shards are installed as a new store, and then one alone, beside the other's newer writes", async () => {
  await using site = await archivedStore({ shards: 2, wanted: 2 });
  const { store, archive, call } = site;
  await site.loseDisks(0, 1);
  const { newStore } = await site.install();
  await store.balanced();
  await call("APPEND", "a", "+new");
  await archive.flush();
  expect(archive.status().store).toBe(newStore);

  await site.loseDisks(1);
  await call("APPEND", "b", "+meanwhile");
  expect(await site.install({ shard: 1 })).toMatchObject({ outcome: "installed", newStore, summary: "1 key" });
  await store.balanced();
  await call("APPEND", "a", "+last");
  await archive.flush();
  expect(archive.status().store).toBe(newStore);
  expect(await archive.stringsAt()).toEqual(["a=base+log+new+last", "b=base+log+meanwhile"]);
});
