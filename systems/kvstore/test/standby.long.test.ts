/** A standby follows real members through their life, and takes their place. */
import { cpSync } from "node:fs";
import { rename, rm } from "node:fs/promises";
import { join } from "node:path";
import { restoreBackup, startAgent } from "@coracle/backup/archive";
import { eventually, until } from "@coracle/testing";
import { expect, test } from "vitest";
import { moment, startArchive } from "./support/archive.ts";
import { callOn, ShardedStore } from "./support/shards.ts";
import { startStandbyOf } from "./support/standby.ts";

const MINUTES = { timeout: 600_000 };
const KEYS = Array.from({ length: 60 }, (_, i) => `key-${i}`);

const call = (store: ShardedStore, name: string, key: string, ...args: string[]) =>
  eventually(async () => callOn(await store.ownerOf(key), name, key, ...args), undefined, 120_000);

async function contentOf(store: ShardedStore) {
  await store.balanced();
  const sizes = await Promise.all(store.groups.map(async (group) => callOn(await group.primary(), "DBSIZE")));
  const values: Record<string, string> = {};
  for (const key of KEYS) values[key] = String(await call(store, "GET", key));
  return { size: sizes.reduce((sum, size) => sum + size), values };
}

/** Writes the keys in turn, until it is stopped or the store is closed. `values` has what was acknowledged. */
function startWriter(store: ShardedStore, values: Record<string, string>, prefix: string, keys = KEYS.length) {
  let [count, stopAt] = [0, Number.POSITIVE_INFINITY];
  const run = async (): Promise<void> => {
    while (count < stopAt) {
      const [key, value] = [KEYS[count % keys], `${prefix}-${count}`];
      const reply = await callOn(await store.ownerOf(key), "SET", key, value).catch((error: Error) => error);
      if (reply instanceof Error && reply.message.startsWith("CLOSED")) return;
      // After any other error, the write may have been made, so it is repeated.
      if (!(reply instanceof Error)) [values[key], count] = [value, count + 1];
      await moment();
    }
  };
  const ended = run();
  return {
    ended,
    wroteAll: (from = count) => until(() => count >= from + keys, "a write of each key", 120_000),
    stop() {
      stopAt = count + 1;
      return ended;
    },
  };
}

test(
  "it follows a failover, a resharding, a restore and its own crash, and a move loses nothing",
  MINUTES,
  async () => {
    await using source = await ShardedStore.create({ shards: 2, wanted: 2, members: 2 });
    await source.balanced();
    await using archive = await startArchive(source);
    let values: Record<string, string> = {};
    let writer = startWriter(source, values, "first");
    await using standby = await startStandbyOf(archive, { shards: 3, wanted: 3, members: 2 });
    await standby.caughtUp();
    await expect(callOn(await standby.store.primary(0), "GET", "b")).rejects.toThrow("is a standby");

    // Its copy is later put back to what a kill would leave now.
    const victim = await standby.store.primary(1);
    const copies = join(standby.store.groups[1].dirOf(victim.id), "install-standby");
    cpSync(copies, `${copies}.killed`, { recursive: true });
    const failed = await source.primary(0);
    await failed.stop();
    await source.start(0, failed.id);
    await source.groups[0].settled();
    await writer.wroteAll();
    await writer.stop();
    const [earlier, toTimeMs] = [{ ...values }, await moment()];
    await standby.caughtUp();
    await victim.stop();
    await rm(copies, { recursive: true });
    await rename(`${copies}.killed`, copies);

    writer = startWriter(source, values, "undone");
    await source.addShard(2);
    source.want(3);
    await source.balanced();
    await standby.start(1, victim.id);
    await writer.wroteAll();
    await writer.stop();
    await archive.flush();
    await restoreBackup(archive.system, { ...archive.options, toTimeMs, recordIn: archive.options.destination });
    values = earlier;
    expect((await contentOf(source)).values).toEqual(values);
    await call(source, "SET", KEYS[0], "after the restore");
    values[KEYS[0]] = "after the restore";
    source.want(2);
    await source.balanced();
    await source.groups[2][Symbol.asyncDispose]();
    await standby.caughtUp();

    // This one writes only some of the keys, so that the others show the restore.
    writer = startWriter(source, values, "last", 10);
    await writer.wroteAll();
    const result = await standby.promote({ kind: "planned" });
    await writer.ended;
    expect(result).toMatchObject({ outcome: "promoted", kind: "planned", maxLossMs: 0, warnings: [] });
    expect(await contentOf(standby.store)).toEqual({ size: KEYS.length, values });
    for (const { replica } of standby.store.groups.flatMap(({ members }) => members))
      expect(replica.guard.copiedBytes()).toBeUndefined();
    await using agent = await startAgent(standby.system, {
      ...standby.options,
      heritage: await standby.agent.promoted,
    });
    await agent.flush();
    expect(agent.status().store).toBe(result.store);
  },
);

test("a store without shards is lost, and its standby spreads the keys over two", MINUTES, async () => {
  await using source = await ShardedStore.create({ shards: 1 });
  const primary = await source.primary(0);
  await using archive = await startArchive(source);
  await using standby = await startStandbyOf(archive, { shards: 2, wanted: 2 });
  for (const key of KEYS) await callOn(primary, "SET", key, key);
  await callOn(primary, "SET", "short", "lived", "PX", "1");
  await standby.caughtUp();
  await archive.stopAgent();
  expect(await standby.promote({ isForced: true })).toMatchObject({ outcome: "promoted", kind: "failover" });
  const values = Object.fromEntries(KEYS.map((key) => [key, key]));
  await eventually(async () => expect(await contentOf(standby.store)).toEqual({ size: KEYS.length, values }));
});

test("a standby replays the slots' way through a shard that came and went before it was made", MINUTES, async () => {
  await using source = await ShardedStore.create({ shards: 1, wanted: 1 });
  await source.balanced();
  await using archive = await startArchive(source);
  await source.addShard(1);
  source.want(2);
  await source.balanced();
  for (const key of KEYS) await call(source, "SET", key, key);
  await archive.flush();
  source.want(1);
  await source.balanced();
  await source.groups[1][Symbol.asyncDispose]();
  await using standby = await startStandbyOf(archive, { shards: 1, wanted: 1 });
  await standby.caughtUp();
  expect(await standby.promote({ kind: "rehearsal" })).toMatchObject({ outcome: "promoted", warnings: [] });
  const values = Object.fromEntries(KEYS.map((key) => [key, key]));
  expect(await contentOf(standby.store)).toEqual({ size: KEYS.length, values });
});
