/** Point-in-time recovery of one member. archive.slow.test.ts has failovers, forks and shards. */
import { restoreBackup } from "@coracle/backup/archive";
import { expect, it } from "vitest";
import { moment, startArchive } from "./support/archive.ts";
import { READ_COMMANDS, SETUP_COMMANDS } from "./support/every-type.ts";
import { connectTo, ShardedStore } from "./support/shards.ts";

it("brings back every type and database as they were just before FLUSHALL", async () => {
  await using store = await ShardedStore.create({ shards: 1 });
  await using client = await connectTo(await store.primary(0));
  await client.callAll(SETUP_COMMANDS.slice(0, 8));
  await using archive = await startArchive(store);
  await client.callAll([...SETUP_COMMANDS.slice(8), ["COPY", "text", "copy", "DB", "3"]]);
  const read = () =>
    client.callAll([...READ_COMMANDS, ["PEXPIRETIME", "later"], ["SELECT", "3"], ["GET", "copy"], ["SELECT", "0"]]);
  const before = await read();
  await moment();
  await client.call("FLUSHALL");
  await archive.flush();

  const [{ events }] = await archive.stores();
  expect(events).toMatchObject([{ text: "FLUSHALL" }]);
  await restoreBackup(archive.system, { ...archive.options, toTimeMs: Date.parse(events[0].toTime) });
  expect(await read()).toEqual(before);
});

it("serves the log only to administrators of all keys, and checks its arguments", async () => {
  await using store = await ShardedStore.create({ shards: 1 });
  await using client = await connectTo(await store.primary(0));
  await client.call("SET", "key", "value");
  for (const from of ["0", "-1", "x", "1.5"])
    await expect(client.call("ARCHIVE", "LOG", from, "1")).rejects.toThrow("not an integer");
  expect(await client.call("ARCHIVE", "LOG", "999", "1")).toBeNull();
  await expect(client.call("EVAL", "return redis.call('archive', 'member')", "0")).rejects.toThrow("not allowed");
  await client.call("ACL", "SETUSER", "app", "on", ">secret", "~*", "+@read", "+@write");
  await client.call("ACL", "SETUSER", "tenant", "on", ">secret", "~tenant:*", "+@all");
  for (const user of ["app", "tenant"]) {
    await client.call("AUTH", user, "secret");
    await expect(client.call("ARCHIVE", "LOG", "1", "1")).rejects.toThrow("NOPERM");
    await expect(client.call("ARCHIVE", "BASE")).rejects.toThrow("NOPERM");
  }
});
