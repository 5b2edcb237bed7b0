/** CONFIG values, users and function libraries hold on all shards. */
import { until } from "@coracle/testing";
import { afterAll, afterEach, beforeAll, describe, expect, it, vi } from "vitest";
import { backup } from "../src/backup/backup.ts";
import { restore } from "../src/backup/restore.ts";
import { StatusTable } from "../src/shards/status.ts";
import { corrupt } from "../src/store/lmdb/damage.ts";
import { isBookkeepingKey } from "../src/store/metadata.ts";
import { SHARDS_VERSION } from "../src/store/versions.ts";
import { send, wordsOf } from "./support/conversation.ts";
import { tempDir } from "./support/fixtures.ts";
import type { Member } from "./support/group.ts";
import { ShardedStore, shardsOf } from "./support/shards.ts";
import { TestConnection } from "./support/test-connection.ts";

vi.setConfig({ testTimeout: 120_000 });

const ask = async ({ replica }: Member, ...lines: string[]) =>
  (await send(replica.server.port, ...lines.map(wordsOf))).at(-1) ?? "";
const code = (name: string, result = 1) =>
  `#!lua name=${name}\nredis.register_function('${name}', function() return ${result} end)`;
const together = (members: readonly Member[], line: string) => Promise.all(members.map((member) => ask(member, line)));

async function inTurn(members: readonly Member[], line: string): Promise<readonly string[]> {
  const replies: string[] = [];
  for (const member of members) replies.push(await ask(member, line));
  return replies;
}

async function primariesOf(store: ShardedStore): Promise<readonly [Member, Member]> {
  await store.balanced();
  return [await store.primary(0), await store.primary(1)];
}

it("a change on one member holds on all, and sending it to all of them still succeeds", async () => {
  await using store = await ShardedStore.create({ wanted: 2 });
  const primaries = await primariesOf(store);
  const [zero, one] = primaries;
  const replica = await store.start(1, "kvstore-9");
  await store.groups[1]?.settled();
  const all = [replica, ...primaries];
  for (const sendTo of [inTurn, together]) {
    expect(await sendTo(primaries, `function load "${code("f")}"`)).toEqual(["$1 f", "$1 f"]);
    expect(await ask(one, `function load "${code("f")}"`)).toContain("already exists");
    expect(await sendTo(primaries, "function delete f")).toEqual(["+OK", "+OK"]);
    expect(await ask(one, "function delete f")).toContain("not found");
    for (const line of ["config set maxmemory 1gb", "acl setuser u on >old >new (+get ~a)", "acl setuser u <old"])
      expect(await sendTo(all, line)).toEqual(["+OK", "+OK", "+OK"]);
    expect(await ask(one, "acl setuser u <typo")).toContain("does not exist");
    expect((await ask(zero, "acl list")).match(/#|\+get/g)).toEqual(["#", "+get"]);
    expect(await sendTo(primaries, "acl deluser u")).toEqual([":1", ":1"]);
  }
  expect(await Promise.all(all.map((member, i) => ask(member, `acl setuser u ~key${i}`)))).toEqual(
    Array(3).fill("+OK"),
  );
  for (const list of await together(primaries, "acl list")) expect(list.match(/~key/g)).toHaveLength(3);

  await ask(
    zero,
    "multi",
    "acl setuser u on nopass &* +@all",
    "acl setuser default -flushall",
    "config set maxmemory 5000000",
    "exec",
  );
  expect(await ask(one, "flushall")).toMatch(/^-NOPERM/);
  await until(async () => (await ask(replica, "config get maxmemory")).includes("5000000"), "the replica");
  using listener = await TestConnection.open(replica.replica.server.port);
  for (const line of ["hello 3 auth u x", "subscribe news"]) await listener.sendLine(line);
  await ask(zero, "acl deluser u");
  await listener.closed();

  await ask(one, `function load "${code("g")}"`);
  await store.addShard(2);
  store.want(3);
  await store.balanced();
  expect(await ask(await store.primary(2), "config get maxmemory")).toContain("5000000");
  store.want(1);
  await store.balanced();
  expect(await ask(zero, "fcall g 0")).toBe(":1");
});

it("a deleted user comes back neither from a shard that was down nor with its restore, but with that of all", async () => {
  await using store = await ShardedStore.create({ wanted: 2 });
  const [zero, down] = await primariesOf(store);
  await ask(down, "acl setuser ann on >secret");
  const target = { host: "127.0.0.1", port: zero.replica.server.port, timeoutMs: 60_000 };
  const { file } = await backup({ target, dir: tempDir(), keep: 1 });
  await down.stop();
  expect(await Promise.all([ask(zero, "acl deluser ann"), ask(zero, "config set slowlog-max-len 7")])).toEqual([
    expect.stringMatching(/^-INCOMPLETE .* shard 1/),
    expect.stringMatching(/^\+OK, but /),
  ]);
  await store.start(1, down.id);
  const primaries = await primariesOf(store);
  expect(await ask(primaries[1], "acl setuser bob")).toBe("+OK");
  const options = { target, path: file, from: "latest", replace: true };
  for (const [shard, user] of [
    [1, "bob"],
    [undefined, "ann"],
  ] as const) {
    await restore({ ...options, shard });
    for (const { replica } of primaries) await replica.server.settings.sync?.catchUp(0);
    expect(await together(primaries, "acl users")).toEqual(Array(2).fill(`*2 [$3 ${user}, $7 default]`));
  }
  expect(await ask(primaries[1], "config get slowlog-max-len")).toContain("$1 7");
});

describe("a shard that does not take a change", () => {
  const INCOMPLETE = expect.stringMatching(/^-INCOMPLETE .* shard 1/);
  let store: ShardedStore;
  let zero: Member;
  let one: Member;
  beforeAll(async () => {
    store = await ShardedStore.create({ wanted: 2 });
    [zero, one] = await primariesOf(store);
  });
  afterEach(() => void vi.restoreAllMocks());
  afterAll(() => store[Symbol.asyncDispose]());

  const isUpgrading = () => zero.replica.server.settings.sync?.isUpgrading;
  const askAtOnce = (...lines: string[]) => Promise.all(lines.map((line) => ask(zero, line)));

  /** Spares the wait for the last status to time out. */
  const silenceShardOne = () =>
    vi.spyOn(StatusTable.prototype, "isReachable").mockImplementation((shard) => shard !== 1);

  it("is named in the reply if it is damaged", async () => {
    await ask(zero, "acl setuser ann on nopass");
    const { parts } = one.replica.store.ownership.space;
    const read = parts.value.bind(parts);
    vi.spyOn(parts, "value").mockImplementation((key) => {
      if (isBookkeepingKey(key)) throw corrupt("data", "a wrong checksum");
      return read(key);
    });
    // The new number of keys marks a status from after the damage.
    await ask(one, "set a 1");
    await until(() => shardsOf(zero).progress().shards[1]?.keys === 1, "the next status");
    expect(await askAtOnce("acl deluser ann", `function load "${code("f")}"`, "config set maxmemory 1gb")).toEqual([
      INCOMPLETE,
      INCOMPLETE,
      expect.stringMatching(/^\+OK, but /),
    ]);
    expect(await ask(one, "auth ann x")).toBe("+OK");
    vi.restoreAllMocks();
    await expect.poll(() => ask(one, "auth ann x")).toMatch(/^-WRONGPASS/);
  });

  it("is named again when a deletion is repeated", async () => {
    await ask(zero, `function load "${code("g")}"`);
    vi.spyOn(one.replica.server.settings.stored, "merge").mockRejectedValue(new RangeError("cut off"));
    silenceShardOne();
    for (const line of ["function flush", "function flush", "function delete g"])
      expect(await ask(zero, line), line).toEqual(INCOMPLETE);
    vi.restoreAllMocks();
    await expect.poll(() => ask(zero, "function flush")).toBe("+OK");
    expect(await ask(one, "fcall g 0")).toContain("not found");
  });

  it("is left out only for as long as it reports a member of release 0.1.0", async () => {
    vi.spyOn(one.replica.log, "commandsVersion").mockReturnValue(SHARDS_VERSION);
    await until(isUpgrading);
    expect(await together([zero, one], "acl setuser bob reset")).toEqual(["+OK", "+OK"]);
    expect(await askAtOnce("acl deluser bob", "config set maxmemory 2gb")).toEqual([":1", "+OK"]);
    silenceShardOne();
    expect(await ask(zero, "acl deluser bob")).toEqual(INCOMPLETE);
    vi.restoreAllMocks();
    await expect.poll(() => ask(one, "acl users")).not.toContain("bob");
  });
});

/** Stores a text without a stamp, as release 0.1.0 did. */
function plant({ replica }: Member, kind: "users" | "libraries", name: string, text: string): Promise<void> {
  const { stored } = replica.server.settings;
  return stored.commit((space) => stored.write(space, [{ kind, name, hash: "new", text: Buffer.from(text) }]));
}

it("what differed before the upgrade stays, is reported, and keeps its shard until the operator decides", async () => {
  await using store = await ShardedStore.create({ wanted: 2 });
  const primaries = await primariesOf(store);
  const [zero, one] = primaries;
  await plant(one, "libraries", "only", code("only"));
  await plant(one, "users", "local", '["on"]');
  for (const [i, member] of primaries.entries()) await plant(member, "users", "app", `["on","~${i}"]`);
  await until(() =>
    primaries.every((member) => /in user "app", user "local":/.test(`${shardsOf(member).progress().conflicts}`)),
  );
  expect(await ask(zero, "fcall only 0")).toBe(":1");
  expect(await ask(zero, "acl setuser app +get")).toMatch(/^\+OK, but only on this shard/);
  expect(await ask(one, "acl list")).toContain("app on ~1 resetchannels -@all,");
  expect(await ask(zero, "acl users")).not.toContain("local");
  store.want(1);
  await until(() => shardsOf(zero).progress().waitsFor.join().includes("no shard that stays has"), "the refusal");
  expect(shardsOf(one).ownedSlots).toBe(8192);
  await ask(zero, "acl setuser app reset on ~*", "acl deluser local");
  await store.balanced();
  expect(await ask(one, "acl list")).toBe(await ask(zero, "acl list"));
});
