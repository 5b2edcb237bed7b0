/** CONFIG SET and the rules of `default` belong to the store. */
import { LeaseLogError, type LogStatus, type OpenReplicatedLog } from "@coracle/lease-log";
import { until } from "@coracle/testing";
import { expect, it } from "vitest";
import { backup } from "../src/backup/backup.ts";
import { restore } from "../src/backup/restore.ts";
import type { KvServer } from "../src/server/server.ts";
import { operation } from "../src/store/apply/operations.ts";
import { encodeEntry, type Operation } from "../src/store/encoding/entry.ts";
import { metadataArguments } from "../src/store/metadata.ts";
import { SHARDS_VERSION } from "../src/store/versions.ts";
import { send, wordsOf } from "./support/conversation.ts";
import { tempDir } from "./support/fixtures.ts";
import { Group } from "./support/group.ts";
import { startSolo } from "./support/solo-server.ts";
import { TestConnection } from "./support/test-connection.ts";

type Host = { readonly server: KvServer };

const run = ({ server }: Host, ...lines: string[]) => send(server.port, ...lines.map(wordsOf));
const sourcesOn = async (host: Host) => (await run(host, "config sources")).join().replace(/[*$]\d+ ?|[[\],]/g, "");
const NO_FLUSHALL = "-NOPERM User default has no permissions to run the 'flushall' command";

it("CONFIG SET on a replica holds after FLUSHALL, a failover and a restart, until CONFIG RESET", async () => {
  await using group = await Group.create("--notify-keyspace-events", "Kg");
  const members = await Promise.all(["kvstore-0", "kvstore-1"].map((id) => group.start(id)));
  const first = await group.settled();
  const second = members.find((member) => member !== first) ?? first;
  const stored = "name notify-keyspace-events value xE source store startup gK";
  expect(await run(second.replica, "config set notify-keyspace-events Ex")).toEqual(["+OK"]);
  await run(first.replica, "flushall");
  expect(await sourcesOn(first.replica)).toBe(stored);
  await first.stop();
  const restarted = await group.start(first.id);
  expect(await sourcesOn(restarted.replica)).toBe(stored);
  const { replica } = await group.settled();
  using listener = await TestConnection.open(replica.server.port);
  await listener.sendLine("hello 3");
  await listener.sendLine("subscribe __keyevent@0__:expired");
  await run(replica, "set brief v px 1");
  await until(async () => (await listener.sendLine("ping")).join().includes("brief"), "the event");
  expect(await run(replica, "config reset notify-keyspace-events")).toEqual(["+OK"]);
  await until(async () => (await sourcesOn(restarted.replica)) === "", "the reset");
  expect((await run(restarted.replica, "config get notify*")).join()).toContain("gK");
});

it("a replica takes only a primary that knows no forwarding for one of release 0.1.0", async () => {
  await using group = await Group.create();
  const members = await Promise.all(["kvstore-0", "kvstore-1"].map((id) => group.start(id)));
  const primary = await group.settled();
  const { replica } = members.find((member) => member !== primary) ?? primary;
  const { forwarding } = primary.replica.log as OpenReplicatedLog;
  forwarding.onRequest = () => Promise.reject(new RangeError("too many requests"));
  expect((await run(replica, "config set maxmemory 1gb"))[0]).toMatch(/^\+OK, but only .*too many requests/);
  forwarding.onRequest = undefined;
  expect(await run(replica, "config set maxmemory 2gb")).toEqual(["+OK"]);
});

it("CONFIG SET is stored beyond maxmemory, on a nearly full disk, in a pause and in MULTI", async () => {
  let refusal: string | undefined;
  await using solo = await startSolo({}, { disk: { freeBytes: 0, refusal: () => refusal } });
  expect((await run(solo, "set a 1", "config set maxmemory 1", "set b 1"))[2]).toMatch(/^-OOM/);
  refusal = "the disk is nearly full";
  expect(await run(solo, "client pause 60000 write", "config set maxmemory 1000", "client unpause")).toEqual(
    Array(3).fill("+OK"),
  );
  for (const [i, other] of ["ping", 'eval "return 1" 0'].entries()) {
    const replies = await run(solo, "multi", "config set maxmemory 9", `config set maxmemory 200${i}`, other, "exec");
    expect(replies.at(-1)).toMatch(/^\*3 \[\+OK, \+OK, [+:]/);
    expect(await sourcesOn(solo)).toBe(`name maxmemory value 200${i} source store startup 0`);
  }
});

it("CONFIG SET that can't be stored holds here, says so, and is stored later unless a newer one came", async () => {
  await using solo = await startSolo();
  solo.log.failWith(new LeaseLogError("disk-full", "no room"));
  expect(await run(solo, "config set slowlog-max-len 7 maxmemory 1gb", "config get slowlog-max-len")).toEqual([
    "+OK, but only on this member until it can be stored: MISCONF no room",
    "*2 [$15 slowlog-max-len, $1 7]",
  ]);
  expect(await sourcesOn(solo)).toContain("value 7 source member");
  solo.log.failWith(undefined);
  await solo.server.settings.commitConfig([{ name: "maxmemory", value: "5000", time: Date.now() + 1 }], false);
  await until(async () => /value 7 source store .* value 5000 source store/.test(await sourcesOn(solo)), "the retry");
  solo.log.become({ role: "replica", primary: undefined });
  expect((await run(solo, "config set maxmemory 0"))[0]).toMatch(/^\+OK, but only on this member/);
});

it("nothing is logged for CONFIG SET while a member of release 0.1.0 is connected", async () => {
  await using solo = await startSolo();
  const older = { id: "old", state: "streaming", commandsVersion: SHARDS_VERSION };
  solo.log.become({ replicas: [older as unknown as LogStatus["replicas"][number]] });
  expect(await run(solo, "config set maxmemory 1gb", "acl setuser default -flushall")).toEqual([
    "+OK",
    expect.stringContaining("older version"),
  ]);
  expect(solo.log.entries).toBe(0);
  expect(await sourcesOn(solo)).toContain("source member");
});

it("FLUSHALL can be denied to default, also in scripts and open transactions, and a restore changes no setting", async () => {
  await using solo = await startSolo({ defaultUserRules: "-flushdb" });
  await run(solo, "set a 1", "config set slowlog-max-len 1 acllog-max-len 1");
  const { file } = await backup({ target: solo.target, dir: tempDir(), keep: 1 });
  using early = await TestConnection.open(solo.server.port);
  for (const line of ["multi", "flushall"]) await early.sendLine(line);
  await run(solo, "acl setuser default -flushall", "config set slowlog-max-len 2", "config reset acllog-max-len");
  expect((await early.sendLine("exec")).join()).toContain("EXECABORT");
  expect((await restore({ target: solo.target, path: file, from: "latest", replace: true })).verified).toBe(1);
  expect(await run(solo, "flushall", `eval "redis.call('FLUSHDB')" 0`, "acl list", "dbsize")).toEqual([
    NO_FLUSHALL,
    expect.stringContaining("ACL failure in script"),
    expect.stringContaining("+@all -flushdb -flushall"),
    ":1",
  ]);
  await run(solo, "acl setuser tuner on nopass +config");
  expect(
    await run(solo, "auth tuner x", "config reset default-user-rules", "config set default-user-rules +@all"),
  ).toEqual(["+OK", expect.stringContaining("NOPERM"), expect.stringContaining("Unknown option")]);
  expect(await run(solo, "config reset default-user-rules", "flushall")).toEqual(["+OK", "+OK"]);
  expect(await sourcesOn(solo)).toBe("name slowlog-max-len value 2 source store startup 128");
});

it("a user who may not set a value may not reset it", async () => {
  await using solo = await startSolo();
  await run(solo, "config set maxmemory 1gb", "acl setuser app on nopass +@all -config|set");
  expect(await run(solo, "auth app x", "config reset maxmemory")).toEqual(["+OK", expect.stringContaining("NOPERM")]);
});

it("a stored value ends a frozen move of slots, as it does on a member of release 0.1.0", async () => {
  await using solo = await startSolo();
  const log = (change: Operation) => solo.log.propose(encodeEntry(Date.now(), [change]));
  for (const step of [
    { type: "join", storeId: "store", shard: 0, incarnation: "shard 0" },
    { type: "begin", version: 1, count: 1, to: 1, target: "shard 1" },
    { type: "freeze" },
  ])
    await log(operation("slots", JSON.stringify({ ...step, id: "move" })));
  const stage = () => solo.store.ownership.record?.outgoing?.stage;
  expect(stage()).toBe("frozen");
  await log(operation("edit", "note", ...metadataArguments("config", Buffer.from("mark"), [])));
  expect(stage()).not.toBe("frozen");
});

it("no rule locks default out, or takes what a backup and a restore need", async () => {
  await using solo = await startSolo();
  for (const rule of ["off", "reset", ">secret", "resetkeys", "-acl", "-@dangerous"])
    expect((await run(solo, `acl setuser default ${rule}`))[0]).toMatch(/^-ERR the user 'default'/);
  const needed = (await run(solo, "acl setuser default -@all"))[0]?.split("append ")[1];
  expect(await run(solo, `acl setuser default -@all ${needed}`, "set a 1", "flushall")).toEqual([
    "+OK",
    "+OK",
    NO_FLUSHALL,
  ]);
  const { file } = await backup({ target: solo.target, dir: tempDir(), keep: 1 });
  expect((await restore({ target: solo.target, path: file, from: "latest", replace: true })).verified).toBe(1);
  expect(await run(solo, "acl setuser default +@all", "flushall")).toEqual(["+OK", "+OK"]);
});
