/** Healthy members must never differ, although a primary computes many entries in another way than its replicas. */
import { join } from "node:path";
import { unpaced } from "@coracle/base/integrity";
import { Random } from "@coracle/sim";
import { eventually, until } from "@coracle/testing";
import { expect, it } from "vitest";
import { backup } from "../src/backup/backup.ts";
import { send } from "./support/conversation.ts";
import { many, SETUP_COMMANDS } from "./support/every-type.ts";
import { tempDir } from "./support/fixtures.ts";
import { Group, type Member } from "./support/group.ts";
import { hideRow } from "./support/pages.ts";
import { conversation } from "./support/random-commands.ts";
import { callOn, ShardedStore } from "./support/shards.ts";

const LONG = { timeout: 240_000 };

async function expectEqualAndIntact(group: Group): Promise<void> {
  const compare = async () => {
    const primary = await group.settled();
    for (const { replica } of group.members) await replica.guard.check(unpaced);
    return primary.replica.guard.digests();
  };
  const digests = await eventually(compare, ({ length }) => length === group.members.length);
  expect(new Set(digests.map(({ digest }) => digest)).size).toBe(1);
  expect(group.members.flatMap(({ replica }) => replica.guard.problem() ?? [])).toEqual([]);
}

it("members stay equal during random commands", LONG, async () => {
  await using group = await Group.create();
  await Promise.all(["kvstore-0", "kvstore-1"].map((id) => group.start(id)));
  const { port } = (await group.settled()).replica.server;
  await send(port, ...SETUP_COMMANDS);
  for (let seed = 1; seed <= 15; seed++) {
    await Promise.all([send(port, ...conversation(new Random(seed), 100)), expectEqualAndIntact(group)]);
    await group.members[seed % 3]?.replica.store.flush();
  }
});

it("a shard's members stay equal while slots move, and a backup goes past a damaged one", LONG, async () => {
  await using sharded = await ShardedStore.create({ shards: 2, wanted: 1, members: 2 });
  await sharded.balanced();
  const primary = await sharded.primary(0);
  const { port } = primary.replica.server;
  await send(port, ...SETUP_COMMANDS, ["MSET", ...many(200, (i) => [`{b}${i}`, `value${i}.`.padEnd(100)])]);
  const keys = await callOn(primary, "DBSIZE");
  sharded.want(2);
  await Promise.all([sharded.balanced(), ...sharded.groups.map(expectEqualAndIntact)]);
  await until(() => !primary.replica.store.ownership.hasHidden && primary.replica.store.nextReap() !== 0);
  await Promise.all(sharded.groups.map(expectEqualAndIntact));

  const { id, replica } = (sharded.groups[0] as Group).members.find((member) => member !== primary) as Member;
  await replica.store.flush();
  hideRow(join(replica.store.dir, "data.mdb"), "value150.");
  const target = { host: "127.0.0.1", port, timeoutMs: 30_000 };
  expect(await backup({ target, dir: tempDir(), keep: 1, fromReplica: true })).toMatchObject({
    keys,
    failures: [expect.stringMatching(`${id} .*data.mdb is damaged`)],
  });
  expect(replica.guard.problem()).toBeDefined();
});
