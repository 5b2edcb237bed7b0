/** What clients see of two shards whose slots stay where they are. */
import { execFile } from "node:child_process";
import { promisify } from "node:util";
import { program, until } from "@coracle/testing";
import { Cluster } from "ioredis";
import { afterAll, beforeAll, beforeEach, describe, expect, it, vi } from "vitest";
import { WireBus } from "../src/shards/bus.ts";
import { BUS_BOUNDS } from "./support/bounded-calls.ts";
import { send, wordsOf } from "./support/conversation.ts";
import { ShardedStore } from "./support/shards.ts";
import { TestConnection } from "./support/test-connection.ts";

const HOST = "127.0.0.1";
const CROSSSLOT = "-CROSSSLOT Keys in request don't hash to the same slot";

let sharded: ShardedStore;
/** The first has the keys `b` (slot 3300) and `c` (7365), the second `a` (15495). */
let ports: [number, number];
const busTopics = new Set<string>();

beforeAll(async () => {
  const spies = [vi.spyOn(WireBus.prototype, "onMessage"), vi.spyOn(WireBus.prototype, "onRequest")];
  sharded = await ShardedStore.create({ shards: 2, wanted: 2 });
  await sharded.balanced();
  for (const { mock } of spies) for (const [topic] of mock.calls) busTopics.add(topic);
  ports = [(await sharded.primary(0)).replica.server.port, (await sharded.primary(1)).replica.server.port];
}, 120_000);
beforeEach(() => Promise.all(ports.map((port) => send(port, ["flushall"]))));
afterAll(() => sharded[Symbol.asyncDispose]());

const runCommands = (...lines: string[]): Promise<string[]> => send(ports[0], ...lines.map(wordsOf));
const moved = (): string => `-MOVED 15495 ${HOST}:${ports[1]}`;

describe("a command", () => {
  it("runs on its slot's shard or gets MOVED, and the connection stays open", async () => {
    expect(
      await runCommands("set b 1", "set a 1", "incr b", "get a", "get b", "blpop a 0", "watch a", "spublish a x"),
    ).toEqual([...["+OK", moved(), ":2", moved(), "$1 2"], ...[moved(), moved(), moved()]]);
  });

  it("finds its keys among values and options", async () => {
    const lines = [
      "msetex 2 b a {b}2 c nx",
      "delex b ifeq a",
      "msetex 1 a b",
      "xreadgroup group g c claim 1 streams a >",
    ];
    expect(await runCommands(...lines)).toEqual([":1", ":1", moved(), moved()]);
  });

  it("may have several keys only if they are in one slot", async () => {
    const refused = [
      "mset b 1 c 2",
      "msetex 2 b 1 c 2 ex 9",
      "del a b",
      "rename b c",
      "zunionstore b 1 c",
      "batchput b||c 1||2",
      "ssubscribe b c",
    ];
    expect(await runCommands(...refused)).toEqual(refused.map(() => CROSSSLOT));
    expect(await runCommands("mset {b}1 1 x{b}{c} 2", "mget {b}1 x{b}{c}")).toEqual(["+OK", "*2 [$1 1, $1 2]"]);
  });

  it("can't reach another database", async () => {
    expect(
      await runCommands("select 0", "select 1", "move b 1", "swapdb 0 1", "copy b {b}2 db 1", "copy b {b}2 db 0"),
    ).toEqual([
      "+OK",
      "-ERR SELECT is not allowed in cluster mode",
      "-ERR MOVE is not allowed in cluster mode",
      "-ERR SWAPDB is not allowed in cluster mode",
      "-ERR Copying to another database is not allowed in cluster mode",
      ":0",
    ]);
  });

  it("may SORT by other keys only if their pattern has the same hash tag", async () => {
    await runCommands("rpush b 1 2", "mset {b}1 9 {b}2 8");
    const [sorted, unsorted, ...refused] = await runCommands(
      ...["sort b by {b}* get # get {b}*", "sort b by nosort"],
      ...["sort b by w*", "sort_ro b get *{b}", "sort b get {c}* store {b}s"],
    );
    expect([sorted, unsorted]).toEqual(["*4 [$1 2, $1 8, $1 1, $1 9]", "*2 [$1 1, $1 2]"]);
    expect(refused.map((error) => /^-ERR (\w+) option of SORT denied/.exec(error)?.[1])).toEqual(["BY", "GET", "GET"]);
  });

  it("without key arguments sees only the keys of its own shard", async () => {
    await Promise.all([runCommands("set b 1"), send(ports[1], ["set", "a", "1"])]);
    expect(await runCommands("keys *", "dbsize", "randomkey", "readrange a z")).toEqual([
      ...["*1 [$1 b]", ":1", "$1 b"],
      "*2 [$1 b, $1 1]",
    ]);
  });
});

describe("a transaction", () => {
  it("is aborted if one of its commands has a key of another shard", async () => {
    const answers = await runCommands("multi", "set b 1", "set a 1", "exec", "get b");
    expect(answers).toEqual(["+OK", "+QUEUED", moved(), expect.stringMatching(/^-EXECABORT/), "$-1"]);
  });

  it("fails with CROSSSLOT if its keys are in different slots", async () => {
    expect((await runCommands("multi", "set b 1", "set c 1", "exec", "get b")).slice(3)).toEqual([CROSSSLOT, "$-1"]);
    expect((await runCommands("multi", "set b 1", "incr {b}n", "exec")).at(-1)).toBe("*2 [+OK, :1]");
  });
});

describe("a script", () => {
  const run = async (flags: string | undefined, body: string): Promise<string | undefined> =>
    (await send(ports[0], ["eval", `${flags === undefined ? "" : `#!lua ${flags}\n`}${body}`, "1", "b"]))[0];

  it.each([
    [undefined, "return redis.call('incr', 'c')", ":1"],
    ["flags=allow-cross-slot-keys", "return redis.call('incr', 'c')", ":1"],
    ["", "return redis.call('incr', '{b}2')", ":1"],
    ["", "return redis.call('incr', 'c')", "keys that do not hash to the same slot"],
    [undefined, "return redis.call('get', 'a')", "a non local key in a cluster node"],
    [undefined, "return redis.call('mget', 'b', 'c')", "Command 'mget' in script attempted to access keys that don't"],
    [undefined, "return redis.call('select', 1)", "SELECT is not allowed in cluster mode"],
    ["flags=no-cluster", "return 1", "Can not run script on cluster"],
  ])("with the flags %j and the body `%s` replies %j", async (flags, body, answer) => {
    expect(await run(flags, body)).toContain(answer);
  });

  it("is redirected by its declared keys, and a function may only access their slot", async () => {
    const library = "#!lua name=l\nredis.register_function('f', function() return redis.call('incr', 'c') end)";
    await send(ports[0], ["function", "load", library]);
    expect(await runCommands('eval "return 1" 1 a', "fcall f 1 a", "fcall f 1 b", "fcall f 1 c")).toEqual([
      ...[moved(), moved(), expect.stringContaining("do not hash to the same slot")],
      ":1",
    ]);
  });
});

describe("CLUSTER", () => {
  it("reports the slots and nodes", async () => {
    const ids = await Promise.all(ports.map(async (port) => (await send(port, ["cluster", "myid"]))[0]?.slice(4)));
    const node = (i: number): string => `*4 [$9 ${HOST}, :${ports[i]}, $40 ${ids[i]}, *0]`;
    const [slots, shards, nodes, info, server] = await runCommands(
      ...["slots", "shards", "nodes", "info"].map((word) => `cluster ${word}`),
      "info",
    );
    expect(slots).toBe(`*2 [*3 [:0, :8191, ${node(0)}], *3 [:8192, :16383, ${node(1)}]]`);
    expect(shards).toContain(`$5 slots, *2 [:8192, :16383], $5 nodes, *1 [*14 [$2 id, $40 ${ids[1]}, $4 port`);
    expect(nodes).toMatch(new RegExp(`${ids[0]} ${HOST}:${ports[0]}@\\d+ myself,master - 0 0 \\d+ connected 0-8191\n`));
    expect(info).toMatch(/cluster_state:ok\r\n.*slots_ok:16384\r\n.*known_nodes:2\r\ncluster_size:2\r\n/s);
    expect(server).toMatch(/redis_mode:cluster\r\n.*cluster_enabled:1\r\n/s);
  });

  it("finds the keys of a slot", async () => {
    await runCommands("mset {b}1 x {b}2 x {b}3 x", "set c x");
    const commands = ["keyslot {b}1", "countkeysinslot 3300", "getkeysinslot 3300 2", "countkeysinslot 15495"];
    expect(await runCommands(...[...commands, "countkeysinslot 16384"].map((words) => `cluster ${words}`))).toEqual([
      ...[":3300", ":3", "*2 [$4 {b}1, $4 {b}2]", ":0"],
      "-ERR Invalid slot",
    ]);
  });

  it("refuses to assign slots, and says what to do instead", async () => {
    expect((await runCommands("cluster setslot 1 stable"))[0]).toMatch(
      /^-ERR CLUSTER SETSLOT is not supported: .* SHARDS/,
    );
  });
});

it("every message topic of the cluster bus is listed with its limit", () => {
  expect([...busTopics].sort()).toEqual(Object.keys(BUS_BOUNDS).sort());
});

it("CLUSTER COUNTKEYSINSLOT is refused inside MULTI", async () => {
  const replies = await runCommands("multi", "cluster countkeysinslot 3300", "exec");
  expect(replies.at(-1)).toContain("can't be counted or listed inside MULTI");
});

it("PUBLISH reaches the subscribers of all shards, and SPUBLISH only those of the channel's shard", async () => {
  using here = await TestConnection.open(ports[0]);
  using there = await TestConnection.open(ports[1]);
  await here.sendLine("ssubscribe b");
  await there.sendLine("psubscribe *");
  expect(await runCommands("spublish b first", "publish b second")).toEqual([":1", ":0"]);
  const heard: string[] = [];
  await until(
    async () => heard.push(...(await there.sendLine("ping")).filter((frame) => frame.includes("message"))) > 0,
  );
  expect(heard).toEqual(["*4 [$8 pmessage, $1 *, $1 b, $6 second]"]);
  expect(await here.sendLine("ping")).toContain("*3 [$8 smessage, $1 b, $5 first]");
});

it("a refused PUBLISH reaches no other shard", async () => {
  using here = await TestConnection.open(ports[0]);
  using there = await TestConnection.open(ports[1]);
  await here.sendLine(`psubscribe *${"?".repeat(1800)}`);
  await there.sendLine("psubscribe x*");
  const replies = await send(ports[0], ["publish", "x".repeat(200_000), "refused"], ["publish", "x", "sent"]);
  expect(replies).toEqual([expect.stringContaining("the name of the channel is too long"), expect.any(String)]);
  const heard: string[] = [];
  await until(
    async () => heard.push(...(await there.sendLine("ping")).filter((frame) => frame.includes("message"))) > 0,
  );
  expect(heard).toEqual(["*4 [$8 pmessage, $2 x*, $1 x, $4 sent]"]);
});

it("ioredis in cluster mode discovers both shards", async () => {
  const client = new Cluster([{ host: HOST, port: ports[0] }]);
  try {
    await Promise.all(["a", "b", "c"].map((key) => client.set(key, key)));
    expect(await Promise.all(["a", "b", "c"].map((key) => client.get(key)))).toEqual(["a", "b", "c"]);
    expect((await Promise.all(client.nodes("master").map((node) => node.dbsize()))).sort()).toEqual([1, 2]);
  } finally {
    client.disconnect();
  }
});

it.skipIf(!program("redis-cli"))("redis-cli follows redirections, and finds nothing wrong", async () => {
  const cli = async (...args: string[]) => (await promisify(execFile)("redis-cli", args)).stdout;
  expect(await cli("-c", "-h", HOST, "-p", String(ports[0]), "incr", "a")).toMatch(/^1$/m);
  const report = await cli("--cluster", "check", `${HOST}:${ports[0]}`);
  expect(report).toMatch(/1 keys in 2 masters.*All nodes agree about slots configuration.*All 16384 slots covered/s);
});
