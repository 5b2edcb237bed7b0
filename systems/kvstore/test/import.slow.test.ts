/** The store's side of a live migration. import-fuzz.slow.test.ts has real replication streams. */
import { until } from "@coracle/testing";
import { describe, expect, it, vi } from "vitest";
import { Client, type Target } from "../src/client/client.ts";
import { type ImportClient, openImportClients } from "../src/migration/import-client.ts";
import { workLimitsOf } from "../src/server/work-limits.ts";
import { LongWrites } from "../src/server/writes/long-writes.ts";
import { operation } from "../src/store/apply/operations.ts";
import { encodeEntry } from "../src/store/encoding/entry.ts";
import { readImportRecord } from "../src/store/keyspaces/import-record.ts";
import { IMPORT_VERSION } from "../src/store/versions.ts";
import { moment, startArchive } from "./support/archive.ts";
import { Group, type Member } from "./support/group.ts";
import { beginImport, commandsOf, ID, plain } from "./support/importing.ts";
import { ShardedStore, shardsOf } from "./support/shards.ts";
import { startSolo } from "./support/solo-server.ts";

const LOADING = expect.stringContaining("LOADING kvstore is importing");
const LIBRARY = "#!lua name=lib\nredis.register_function('one', function() return 1 end)";
const targetOf = ({ replica }: Member): Target => ({ host: "127.0.0.1", port: replica.server.port, timeoutMs: 30_000 });
const refusedAs = (call: Promise<unknown>, reason: string) => expect(call).rejects.toMatchObject({ reason });

async function ask(target: Target, ...lines: readonly string[]): Promise<unknown> {
  await using client = await Client.open(target);
  return plain(await client.callEach(lines.map((line) => line.split(" "))));
}

it("no import is begun by a user who may only read and write, or while the way back is to stay open", async () => {
  await using solo = await startSolo({ splitStrings: false });
  await ask(solo.target, "set kept 1", "acl setuser app on nopass ~* +@read +@write -flushall");
  const begin = ["import", "begin", ID, "source", "", "replace"].join(" ");
  expect(await ask(solo.target, begin, "auth app x", begin, "get kept")).toEqual([
    expect.stringContaining("SPLIT_STRINGS=false"),
    "OK",
    expect.stringContaining("NOPERM"),
    "1",
  ]);
});

describe("a batch", () => {
  it("is applied once, whoever repeats it", async () => {
    await using solo = await startSolo();
    await using one = await beginImport(solo.target);
    await using two = await beginImport(solo.target);
    await Promise.all([one.apply("incr n"), two.apply("incr n")]);
    await one.apply("incr n");
    await one.apply("incr n");
    await refusedAs(two.apply("incr n"), "position");
    const standing = { stream: "s", from: "3", to: "3", commands: commandsOf("incr n") };
    await expect(one.client.apply(ID, standing)).rejects.toThrow("must change the position");
    await one.client.apply(ID, { ...standing, commands: [] });
    expect(await one.read("get n")).toEqual(["3"]);
  });

  it("changes nothing if a command fails, and names it", async () => {
    await using solo = await startSolo();
    await using copy = await beginImport(solo.target);
    await copy.apply("set kept 1");
    for (const [line, text] of Object.entries({
      "lpush n x": 'LPUSH "n" in database 0: WRONGTYPE',
      "json.set k $ 1": "JSON.SET in database 0: ERR kvstore can't import",
      "acl setuser x": "can't import",
      "hset h f": "wrong number",
      "restore r 0 nonsense": "checksum",
      "function load nonsense": "FUNCTION",
      [`set ${"k".repeat(2000)} v`]: "longer than 1900",
    })) {
      const failure = { reason: "command", commandIndex: 2, message: expect.stringContaining(text) };
      await expect(copy.apply("flushall", "incr n", line)).rejects.toMatchObject(failure);
    }
    expect(await ask(solo.target, `import apply ${ID} s 1 2 \x00\x05\x09cut`)).toEqual([expect.stringContaining("#0")]);
    expect(await copy.read("keys *")).toEqual([["kept"]]);
    expect((await copy.client.status()).record?.positions.s?.text).toBe("1");
  });

  it("may take more work than a client's command, on a worker thread where nothing expires either", async () => {
    await using solo = await startSolo({ workLimits: { ...workLimitsOf(), maxSteps: 2000, longSteps: 400 } });
    await using copy = await beginImport(solo.target);
    using offloaded = vi.spyOn(LongWrites.prototype, "runIn");
    await copy.apply(`sadd big ${Array.from({ length: 3000 }, (_, i) => `m${i}`).join(" ")}`, "pexpireat big 5");
    await refusedAs(copy.apply("sunionstore lost big", "incr big"), "command");
    await copy.apply("sunionstore union big", "incr n");
    expect(offloaded).toHaveBeenCalled();
    await copy.client.finish(ID);
    const replies = await ask(solo.target, "scard union", "get n", "exists big lost", "sunionstore again union");
    expect(replies).toEqual([3000, "1", 0, expect.stringContaining("steps of work")]);
  });

  it("stops at maxmemory, and evicts nothing", async () => {
    await using solo = await startSolo();
    await using copy = await beginImport(solo.target);
    await copy.apply(`set a ${"x".repeat(3000)}`, `set b ${"x".repeat(3000)}`);
    await ask(solo.target, "config set maxmemory-policy allkeys-lru maxmemory 5000");
    await until(() => solo.server.eviction.evictor?.isCounting === false, "the data's size");
    await refusedAs(copy.apply("set c 1"), "oom");
    await copy.apply("del a");
    await copy.apply("set c 1");
    expect(await copy.read("keys *")).toEqual([["b", "c"]]);
  });
});

describe("an import", () => {
  it("lets nothing expire before it finishes, also after the source's FLUSHALL", async () => {
    await using solo = await startSolo();
    await using copy = await beginImport(solo.target);
    await copy.apply(
      "flushall",
      "set n 1 pxat 5",
      "set gone 1 pxat 5",
      "hset h f 1 g 1",
      "hpexpireat h 5 fields 2 f g",
    );
    expect(solo.store.nextReap()).toBeUndefined();
    await solo.log.propose(encodeEntry(Date.now(), [operation("reap", "100")]));
    const [payload] = (await copy.client.read([["dump", "h"]])) as [Buffer];
    await copy.applyAll([{ database: 0, words: ["restore-asking", "r", "5", payload, "absttl"] }]);
    await copy.apply("incr n", "persist n", "hincrby r f 1", "hpersist r fields 1 f", "persist r");
    await copy.client.finish(ID);
    expect(await ask(solo.target, "incr n", "exists gone h", "hgetall r")).toEqual([3, 0, ["f", "2"]]);
    expect(solo.store.nextReap()).toBe(5);
  });

  it("keeps clients from the data, also those that came before it", async () => {
    await using solo = await startSolo();
    await using early = await Client.open(solo.target);
    await early.callAll([["multi"], ["get", "k"]]);
    const blocked = ask(solo.target, "blpop jobs 0");
    await expect.poll(async () => String(await ask(solo.target, "info clients"))).toContain("blocked_clients:1");
    await using copy = await beginImport(solo.target);
    await copy.apply("rpush jobs a");
    expect(await blocked).toEqual([LOADING]);
    expect(plain(await early.callEach([["exec"]]))).toEqual([LOADING]);
    expect(plain(await solo.log.propose(encodeEntry(Date.now(), [operation("remove", "jobs")])))).toEqual([LOADING]);
    const writes = ["del jobs", "flushall", "eval return 0", "function flush", "replacement begin", "snapshot"];
    const all = [...writes, "get k", "scan 0", "dbsize", "xread streams s 0", "randomkey", "keys *"];
    expect(await ask(solo.target, ...all)).toEqual(all.map(() => LOADING));
    expect(await ask(solo.target, "import read", "llen jobs", ...writes)).toEqual([
      "OK",
      1,
      ...writes.map(() => LOADING),
    ]);
    const allowed = await ask(solo.target, "ping", "acl setuser app on", "info persistence");
    expect(allowed).toEqual(["PONG", "OK", expect.stringMatching(/loading:1.*importing:1/s)]);
  });

  it("replaces data only if told to, and ends in one way only", async () => {
    await using solo = await startSolo();
    await ask(solo.target, "acl setuser app on", "select 3", "set old 1");
    await using client = (await openImportClients(solo.target))[0] as ImportClient;
    const commands = [...commandsOf("incr n"), { database: 0, words: ["function", "load", LIBRARY] }];
    const batch = { stream: "s", from: "", to: "1", commands };
    await refusedAs(client.begin("a", { source: "" }), "not-empty");
    await client.begin("a", { source: "", replace: true });
    await refusedAs(client.begin("b", { source: "", replace: true }), "other-import");
    await client.apply("a", batch);
    await client.abort("a");
    await refusedAs(client.finish("a"), "aborted");

    await client.begin("b", { source: "" });
    await client.apply("b", batch);
    await client.note("b", "fence", "0");
    await client.restart("b", "c");
    expect(await client.read([["dbsize"], ["function", "list"]])).toEqual([0, []]);
    await client.apply("c", batch);
    await client.restart("b", "c");
    await refusedAs(client.finish("b"), "other-import");
    await client.finish("c");
    await client.finish("c");
    await refusedAs(client.apply("c", { ...batch, from: "1", to: "2" }), "finished");
    await refusedAs(client.abort("c"), "finished");
    await refusedAs(client.restart("c", "d"), "finished");
    await refusedAs(client.begin("c", { source: "", replace: true }), "finished");
    expect((await client.status()).record).toMatchObject({ phase: "finished", notes: { fence: { text: "0" } } });
    expect(await ask(solo.target, "get n", "fcall one 0", "acl users")).toEqual(["1", 1, ["app", "default"]]);
  });

  it("begins only once all members are known to be upgraded", async () => {
    await using solo = await startSolo();
    await using client = (await openImportClients(solo.target, { retryMs: 0 }))[0] as ImportClient;
    const other = { id: "other", durableIndex: 0, isFull: false, lagEntries: 0, lagBytes: 0, lagMs: 0 };
    solo.log.become({ replicas: [{ ...other, state: "streaming", commandsVersion: IMPORT_VERSION - 1 }] });
    await expect(client.begin(ID, { source: "" })).rejects.toThrow("upgrade all members");
    solo.log.become({ replicas: [{ ...other, state: "connecting", commandsVersion: 0 }] });
    await expect(client.begin(ID, { source: "" })).rejects.toThrow("other must be running");
    expect(solo.log.entries).toBe(0);
  });

  it("is in a member's snapshot, and never in a backup", async () => {
    await using solo = await startSolo();
    await using other = await startSolo();
    await using copy = await beginImport(solo.target);
    await copy.apply("set n 1 pxat 5");
    await expect(solo.store.backup()).rejects.toThrow("importing");
    const snapshot = await solo.store.snapshot();
    await other.store.restore(snapshot.at, snapshot.chunks);
    expect(await ask(other.target, "get n", "import read", "get n")).toEqual([LOADING, "OK", "1"]);
    await copy.client.finish(ID);
    const backup = await solo.store.backup();
    await other.store.restore(backup.at, backup.chunks);
    expect(readImportRecord(other.store.reader().parts)).toBeUndefined();
  });

  it("goes on through the loss of the member that its client was given, and members stay equal", async () => {
    await using group = await Group.create();
    group.leaseMs = 6000;
    for (const id of ["kv-0", "kv-1", "kv-2"]) await group.start(id);
    const first = await group.settled();
    await using copy = await beginImport(targetOf(first));
    await copy.apply("set n 0 pxat 5", "xgroup create s g 0 mkstream", "xgroup createconsumer s g c");
    let [count, isBack] = [0, false];
    const counting = async () => {
      for (; !isBack; count++) await copy.apply("incr n");
    };
    const restarted = first.stop().then(() => group.start(first.id));
    await Promise.all([counting(), restarted.finally(() => (isBack = true))]);
    await copy.apply("persist n");
    await copy.client.finish(ID);
    const primary = await group.settled();
    expect(primary).not.toBe(first);
    expect(await ask(targetOf(primary), "get n")).toEqual([String(count)]);
    const stores = group.members.map(({ replica }) => replica.store);
    await until(() => new Set(stores.map((store) => store.applied().index)).size === 1, "all members to apply");
    let cursor: string | undefined;
    do {
      const [digest, ...others] = stores.map((store) => store.digest?.(cursor));
      expect(digest).toBeDefined();
      for (const other of others) expect(other?.digest).toBe(digest?.digest);
      cursor = digest?.next;
    } while (cursor !== undefined);
  });

  it("holds slots in place, and is recovered from the archive only as a whole", async () => {
    await using store = await ShardedStore.create({ wanted: 2 });
    await store.balanced();
    await using archive = await startArchive(store);
    const primary = await store.primary(0);
    const clients = await openImportClients(targetOf(primary));
    await using low = clients[0] as ImportClient;
    await using high = clients[1] as ImportClient;
    const apply = (client: ImportClient, from: string, ...lines: string[]) =>
      client.apply(ID, { stream: "s", from, to: `${from}+`, commands: commandsOf(...lines) });
    for (const client of clients) await client.begin(ID, { source: "" });
    for (const line of ["set a 1", "move b 1", "swapdb 0 1", "copy b b db 1", "sort b by * store c"])
      await refusedAs(apply(low, "", "rpush b a", line), "command");
    await apply(low, "", "flushall", "mset b 1 c 1", "pexpireat b 5");
    await apply(high, "", "set a 1");
    await archive.takeBase();
    store.want(1);
    await until(() => shardsOf(primary).progress().waitsFor.join().includes("migration from Redis"), "the reason");
    store.want(2);
    await apply(low, "+", "incr b", "persist b");
    await low.finish(ID);
    const halfway = await moment();
    await high.finish(ID);
    const after = await moment();
    await archive.flush();
    await expect(archive.stringsAt(halfway)).rejects.toThrow("a migration from Redis was under way");
    expect((await archive.stringsAt(after)).sort()).toEqual(["a=1", "b=2", "c=1"]);
  });
});
