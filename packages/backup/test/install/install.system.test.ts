import { appendFileSync, existsSync } from "node:fs";
import { join } from "node:path";
import { until } from "@coracle/testing";
import { expect, test } from "vitest";
import { PIECE_BYTES } from "../../src/install/protocol.ts";
import { startSite } from "./site.ts";

const ALL = "abcdefgh";
const NOTHING = [undefined, undefined];
const LARGE = { paddingBytes: 2.5 * PIECE_BYTES };

/** Runs a command that is killed when this member gets to the event. Nothing is committed on that member. */
async function killedAt(site, event: string, ...members) {
  const command = new AbortController();
  for (const member of members)
    member.on = (at) => {
      if (at === event) command.abort(new Error("killed"));
      if (at === "commit" && ++refusals <= members.length) throw new Error("no commit");
    };
  let refusals = event === "commit" ? 0 : Infinity;
  await expect(site.install({ signal: command.signal })).rejects.toThrow("killed");
  await until(() => refusals >= members.length, "the last requests");
}

test("all members of all shards install base and log, and the lineage is recorded before the first commit", async () => {
  await using site = await startSite({ shards: 2 });
  const seen = [];
  for (const member of site.members) member.on = (at) => at === "commit" && seen.push(...site.world.keys(/\.parent$/));
  const { outcome, newStore } = await site.install();
  expect([outcome, ...site.served()]).toEqual(["installed", ALL, ALL, ALL, ALL]);
  expect(seen).toEqual(Array(4).fill(expect.stringContaining(newStore)));
});

test("after a killed command and a restarted member, no byte is taken twice", async () => {
  await using site = await startSite(LARGE);
  await killedAt(site, "piece", site.members[0]);
  await site.members[0].restart();
  expect(site.members[0].receivedBytes).toBe(PIECE_BYTES);
  await site.install();
  expect(site.served()).toEqual([ALL, ALL]);
  for (const { receivedBytes } of site.members) expect(receivedBytes).toBeLessThan(3 * PIECE_BYTES);
});

test("a command waits for a member that restarts, and a second command may join it", async () => {
  await using site = await startSite(LARGE);
  const [member] = site.members;
  let second: Promise<unknown>;
  member.on = () => {
    second ??= member.restart().then(() => site.install());
  };
  const { newStore } = await site.install();
  expect(await second).toMatchObject({ newStore });
  expect(site.served()).toEqual([ALL, ALL]);
});

test("a commit that has reached only one shard is finished, and a repetition replaces no write", async () => {
  await using site = await startSite({ shards: 2 });
  await killedAt(site, "commit", ...site.members.slice(2));
  await until(() => site.members[0].data !== undefined, "the first shard");
  site.members[0].data.values += "!";
  expect(await site.install()).toMatchObject({ outcome: "installed" });
  expect(await site.install()).toMatchObject({ outcome: "repeated" });
  expect(site.served()).toEqual([`${ALL}!`, ALL, ALL, ALL]);
});

test("a shard that is lost after the restore does not get the same copy again", async () => {
  await using site = await startSite({ shards: 2 });
  await site.install();
  await site.install();
  for (const member of site.members.slice(2)) member.data = undefined;
  expect(await site.install()).toEqual({ unsuited: "shard 0 has data" });
});

test.each([
  ["has data", { data: { values: "mine" } }, /toy-1 has data/],
  ["does not know the secret", { secret: "the secret of another installation, also long" }, /toy-1: .*(proof|secret)/],
])("nothing is sent to anybody if one member %s", async (_, change, reason) => {
  await using site = await startSite();
  Object.assign(site.members[1], change);
  expect((await site.install()).unsuited).toMatch(reason);
  expect(site.members.filter(({ dir }) => existsSync(dir))).toEqual([]);
});

test("a backup of two shards does not suit a store of one", async () => {
  await using site = await startSite({ shards: 2 });
  for (const { receiver } of site.members.splice(2)) await receiver.stop();
  expect(await site.install()).toEqual({ unsuited: "the backup has the shards 0, 1, and the store 0" });
});

test.each([true, false])("a member without room is named before the first byte; dry run: %s", async (isDryRun) => {
  await using site = await startSite({ paddingBytes: 10_240 });
  site.members[1].freeBytes = 2048;
  await expect(site.install({ isDryRun })).rejects.toThrow(/needs 10.0 KiB on each.*toy-1 has room for 2.0 KiB/);
  expect(site.members[0].receivedBytes).toBe(0);
});

test("copies that differ, or that the system rejects, are deleted and not recorded", async () => {
  await using site = await startSite();
  site.verdict = { unsuited: "slots were moving" };
  expect(await site.install()).toEqual(site.verdict);
  site.members[1].on = (at, dir) => at === "digest" && appendFileSync(join(dir, "log"), "?");
  await expect(site.install()).rejects.toThrow("The members' copies differ");
  expect(site.served()).toEqual(NOTHING);
  expect([...site.members.filter(({ dir }) => existsSync(dir)), ...site.world.keys(/\.parent$/)]).toEqual([]);
});

test("a member that gets other data deletes its half of a copy", async () => {
  await using site = await startSite(LARGE);
  await killedAt(site, "piece", site.members[0]);
  site.members[0].data = { values: "mine" };
  await site.install();
  expect(existsSync(site.members[0].dir)).toBe(false);
});

test("a flipped byte in the newest base backup leads to an older one", async () => {
  await using site = await startSite(LARGE);
  const key = site.world.keys(/values.json/).at(-1);
  site.world.objects.get(key)[100]++;
  expect((await site.install()).warnings).toEqual([expect.stringContaining(key)]);
  expect(site.served()).toEqual([ALL, ALL]);
});

test.each([true, false])("a flipped byte in the log fails the restore; dry run: %s", async (isDryRun) => {
  await using site = await startSite();
  const [key] = site.world.keys(/\.7-8\..*log$/);
  site.world.objects.get(key)[20]++;
  await expect(site.install({ isDryRun })).rejects.toThrow(key);
  expect(site.served()).toEqual(NOTHING);
});
