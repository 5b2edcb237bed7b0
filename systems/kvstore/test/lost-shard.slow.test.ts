/** Restores one shard, while the others keep their newer writes. */
import { until } from "@coracle/testing";
import { expect, it, vi } from "vitest";
import { backup } from "../src/backup/backup.ts";
import { adoptLostSlots } from "../src/backup/lost-slots.ts";
import { restore } from "../src/backup/restore.ts";
import { RestoreProgress } from "../src/backup/restore-progress.ts";
import { callOnce, formatReply } from "../src/client/client.ts";
import { tempDir } from "./support/fixtures.ts";
import { callOn, ShardedStore, shardsOf } from "./support/shards.ts";

vi.setConfig({ testTimeout: 120_000 });

const KEYS = Array.from({ length: 30 }, (_, n) => `key${n}`);

const targetOf = async (store: ShardedStore, shard: number) => ({
  host: "127.0.0.1",
  port: (await store.primary(shard)).replica.server.port,
  timeoutMs: 60_000,
});
const onEach = (store: ShardedStore, name: string, ...args: string[]) =>
  Promise.all(KEYS.map(async (key) => formatReply(await callOn(await store.ownerOf(key), name, key, ...args))));
const ownersOf = (store: ShardedStore) =>
  Promise.all(KEYS.map(async (key) => shardsOf(await store.ownerOf(key)).topology.shard));

/** All keys are "old" in the backup, and "new" in the store. */
async function backUp(store: ShardedStore) {
  await store.balanced();
  await onEach(store, "SET", "old");
  const { file } = await backup({ target: await targetOf(store, 0), dir: tempDir(), keep: 1 });
  await onEach(store, "SET", "new");
  return { path: file, from: "latest", replace: true, waitMs: 60_000 };
}

async function lose(store: ShardedStore, shard: number): Promise<void> {
  await store.groups[shard]?.[Symbol.asyncDispose]();
  await store.addShard(shard);
}

it("a lost shard 0 gets back the slots that it had last, although slots have moved since the backup", async () => {
  await using store = await ShardedStore.create({ shards: 3, wanted: 2 });
  const source = await backUp(store);
  store.want(3);
  await store.balanced();
  const expected = (await ownersOf(store)).map((owner) => (owner === 0 ? "old" : "new"));
  await lose(store, 0);
  const options = { ...source, target: await targetOf(store, 1), shard: 0 };
  expect(await restore({ ...options, isDryRun: true })).toMatchObject({ lostSlots: 5462, verified: 0 });
  expect(await restore(options)).toMatchObject({ lostSlots: 5462, replaced: undefined });
  expect(await onEach(store, "GET")).toEqual(expected);
  store.want(2);
  await store.balanced();
  expect(await onEach(store, "GET")).toEqual(expected);
});

it("without a backup, a shard adopts only slots that are lost, and has the store's users", async () => {
  await using store = await ShardedStore.create({ shards: 2, wanted: 2 });
  await store.balanced();
  await onEach(store, "SET", "kept");
  const [target, owners] = [await targetOf(store, 0), await ownersOf(store)];
  await callOnce(target, "ACL", "SETUSER", "ann", "on");
  const adopt = (waitMs: number) =>
    adoptLostSlots({ target, shard: 1, dir: tempDir(), waitMs, progress: new RestoreProgress() });
  await adopt(60_000);
  expect(await onEach(store, "GET")).toEqual(KEYS.map(() => "kept"));
  await store.groups[1]?.[Symbol.asyncDispose]();
  await expect(adopt(0)).rejects.toThrow("Nothing was changed");
  await store.addShard(1);
  await adopt(60_000);
  await onEach(store, "SETNX", "anew");
  expect(await onEach(store, "GET")).toEqual(owners.map((owner) => (owner === 0 ? "kept" : "anew")));
  expect(String(await callOnce(await targetOf(store, 1), "ACL", "USERS"))).toContain("ann");
});

it.each([
  { lost: 0, shard: 0, side: "source" },
  { lost: 1, shard: 1, side: "target" },
  { lost: 0, shard: undefined, side: "source" },
])("a handover whose $side is lost ends with a restore (shard: $shard)", async ({ lost, shard }) => {
  await using store = await ShardedStore.create({ shards: 2, wanted: 1 });
  const source = await backUp(store);
  const [giver, taker] = [await store.primary(0), await store.primary(1)];
  // The target never hears of the release.
  const isReleased = () => giver.replica.store.ownership.record?.outgoing?.stage === "released";
  const { bus } = shardsOf(giver);
  const broadcast = bus.broadcast.bind(bus);
  bus.broadcast = (...message) => void (isReleased() || broadcast(...message));
  store.want(2);
  await until(isReleased, "the release", 60_000);
  expect(taker.replica.store.ownership.record?.incoming?.isSealed).toBe(true);
  await lose(store, lost);
  bus.broadcast = broadcast;
  await restore({ ...source, target: await targetOf(store, 0), shard });
  await store.balanced();
  const expected = (await ownersOf(store)).map((owner) => (lost === 1 && owner === 0 ? "new" : "old"));
  expect(await onEach(store, "GET")).toEqual(expected);
});

it("one shard is restored and compared under writes; the slots of a shard that is only down are not taken", async () => {
  await using store = await ShardedStore.create({ shards: 3, wanted: 2 });
  const options = { ...(await backUp(store)), target: await targetOf(store, 0) };
  let isWriting = true;
  const writers = Array.from({ length: 8 }, async () => {
    while (isWriting) await callOnce(options.target, "INCR", "b");
  });
  const { replaced } = await restore({ ...options, shard: 0 }).finally(() => {
    isWriting = false;
    return Promise.all(writers);
  });
  expect(replaced).toContain("replaced-");
  expect(await onEach(store, "GET")).toEqual((await ownersOf(store)).map((owner) => (owner === 0 ? "old" : "new")));
  await expect(restore({ ...options, shard: 2 })).rejects.toThrow("Shard 2 has no slots, and none are lost");
  await store.groups[1]?.[Symbol.asyncDispose]();
  await expect(restore({ ...options, shard: 2, waitMs: 0, isForced: true })).rejects.toThrow(/Nothing was changed/);
  expect(shardsOf(await store.primary(2)).ownedSlots).toBe(0);
});
