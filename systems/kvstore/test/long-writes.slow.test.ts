/** Long writes are prepared on another thread, while the server goes on. Here a hundred steps count as long. */

import { JobThread, ThreadError } from "@coracle/base/threads";
import { until } from "@coracle/testing";
import { afterEach, expect, it, vi } from "vitest";
import { EncodedReply } from "../src/reply.ts";
import { LongReads } from "../src/server/reads/long-reads.ts";
import { LongScript } from "../src/server/scripts/long-script.ts";
import { workLimitsOf } from "../src/server/work-limits.ts";
import { LongWrites } from "../src/server/writes/long-writes.ts";
import { isLongEntry } from "../src/store/apply/prepared.ts";
import { send, type Words } from "./support/conversation.ts";
import { sharedSolo } from "./support/fixtures.ts";
import { Group } from "./support/group.ts";
import { TestConnection } from "./support/test-connection.ts";

const solo = sharedSolo({ workLimits: { ...workLimitsOf(), maxSteps: 10_000, longSteps: 100 } });
const run = (...commands: Words[]) => send(solo.server.port, ...commands);
const keys = (count: number): string[] => Array.from({ length: count }, (_, n) => `k${n}`);
const pairs = (value: string, count = 50): string[] => keys(count).flatMap((key) => [key, value]);

afterEach(async () => {
  vi.restoreAllMocks();
  await run(["flushall"]);
});

/** Holds the next long write once it is prepared. Resolves then, with a function that lets it go on. */
function holdNext(): Promise<() => void> {
  const { attempt } = LongWrites.prototype;
  return new Promise((isHeld) => {
    vi.spyOn(LongWrites.prototype, "attempt").mockImplementationOnce(async function (this: LongWrites, ...args) {
      await attempt.apply(this, args);
      await new Promise<void>(isHeld);
    });
  });
}

it("reads are answered during a slow write, from the state before that write", async () => {
  await run(["mset", "k0", "old", "k49", "old"]);
  const held = holdNext();
  const written = run(["mset", ...pairs("new")]);
  const goOn = await held;
  expect(await run(["mget", "k0", "k49"], ["dbsize"])).toEqual(["*2 [$3 old, $3 old]", ":2"]);
  expect(solo.server.isDataFrozen).toBe(true);
  goOn();
  expect(await written).toEqual(["+OK"]);
  expect(await run(["mget", "k0", "k49"], ["dbsize"])).toEqual(["*2 [$3 new, $3 new]", ":50"]);
});

it("a key does not expire for readers while a slow write that extends its TTL is running", async () => {
  await run(["sadd", "set", ...keys(600)]);
  const held = holdNext();
  const renewal = [["multi"], ["pexpire", "lock", "600000"], ["sunionstore", "union", "set"], ["exec"]];
  const written = run(["set", "lock", "mine", "px", "1000"], ...renewal);
  const goOn = await held;
  const since = Date.now();
  await until(() => Date.now() > since + 1000, "the key's first time to be over");
  const meanwhile = await run(["get", "lock"]);
  goOn();
  await written;
  expect(meanwhile).toEqual(await run(["get", "lock"]));
  await run(["set", "brief", "1", "px", "1"]);
  await until(async () => (await run(["exists", "brief"]))[0] === ":0", "time to go on");
});

it("a small write runs between the slow writes of another client's pipeline", async () => {
  const propose = vi.spyOn(solo.log, "propose");
  const held = holdNext();
  const long = run(["mset", ...pairs("1")], ["del", ...keys(50)], ["mset", ...pairs("7")]);
  const goOn = await held;
  const before = solo.server.stats.commands;
  const small = run(["incr", "k0"]);
  await until(() => solo.server.stats.commands > before, "the small write to arrive");
  goOn();
  expect([await long, await small]).toEqual([["+OK", ":50", "+OK"], [":2"]]);
  expect(propose.mock.calls.map(([command]) => isLongEntry(command))).toEqual([true, false, true, true]);
});

it("small writes overtake a slow write that waits for a flush to disk", async () => {
  vi.spyOn(solo.store, "use", "get").mockReturnValue({ ...solo.store.use, pendingBytes: 20 << 20 });
  const flushing = new Promise<() => void>((isHeld) => {
    vi.spyOn(solo.store, "flush").mockImplementationOnce(() => new Promise<void>(isHeld));
  });
  const long = run(["mset", ...pairs("5")], ["get", "k0"]);
  const flushed = await flushing;
  expect(await run(["incr", "k0"])).toEqual([":1"]);
  flushed();
  expect(await long).toEqual(["+OK", "$1 5"]);
});

it("a short command that turns out slow moves to the worker thread, and keeps its pipeline order", async () => {
  await run(["sadd", "set", ...keys(600)]);
  const attempt = vi.spyOn(LongWrites.prototype, "attempt");
  const commands = [
    ["sadd", "set", "more"],
    ["sunionstore", "union", "set"],
    ["srem", "union", "more"],
  ];
  expect(await run(...commands)).toEqual([":1", ":601", ":1"]);
  expect(attempt).toHaveBeenCalledTimes(1);
});

it.each<Words>([
  ["incr", "n"],
  ["eval", "return redis.call('incr', 'n')", "0"],
])("a transaction with %s and many watched keys runs on a worker thread, and honours WATCH", async (...write) => {
  const offloads = [vi.spyOn(LongWrites.prototype, "attempt"), vi.spyOn(LongScript.prototype, "begin")];
  const execAfter = async (...between: Words[]) =>
    (await run(["watch", ...keys(50)], ...between, ["multi"], write, ["exec"])).at(-1);
  expect(await execAfter()).toBe("*1 [:1]");
  expect(offloads.flatMap(({ mock }) => mock.calls as unknown[])).toHaveLength(1);
  expect(await execAfter(["set", "k49", "changed"])).toBe("*-1");
});

it.each(["2", "3"])("the large reply of a slow write is encoded on its worker thread, in RESP%s", async (version) => {
  await run(["zadd", "z", ...keys(500).flatMap((key, i) => [`${i}.5`, key])], ["copy", "z", "y"]);
  const prepared = vi.spyOn(solo.store, "setPrepared");
  const pop = (key: string) => ["zpopmin", key, "500"];
  const replies = await run(
    ["hello", version],
    ["zrange", "z", "0", "-1", "withscores"],
    pop("z"),
    ["multi"],
    pop("y"),
    ["exec"],
  );
  expect([replies[2], replies[5]]).toEqual([replies[1], `*1 [${replies[1]}]`]);
  const encoded = expect.any(EncodedReply);
  expect(prepared.mock.calls.map(([entry]) => entry.replies[1])).toEqual([encoded, [encoded]]);
});

it("a slow write over the work limit is refused, and the pipeline continues", async () => {
  await run(["sadd", "set", ...keys(6000)]);
  expect(await run(["sunionstore", "union", "set"], ["incr", "n"], ["exists", "union"])).toEqual([
    expect.stringMatching(/^-ERR the command needs more than 10000 steps/),
    ":1",
    ":0",
  ]);
});

it("a slow transaction's writes to a watched key abort other transactions, but not itself", async () => {
  await run(["sadd", "set", ...keys(600)]);
  using other = await TestConnection.open(solo.server.port);
  const held = holdNext();
  const undone = [
    ["set", "watched", "1"],
    ["sunionstore", "union", "set"],
    ["del", "watched"],
  ];
  const long = run(["watch", "watched"], ["multi"], ...undone, ["exec"]);
  const goOn = await held;
  await other.sendLine("watch watched");
  goOn();
  expect((await long).at(-1)).toBe("*3 [+OK, :600, :1]");
  await other.sendLine("multi");
  expect(await other.sendLine("exec")).toEqual(["*-1"]);
});

it.each<[string, Words]>([
  ["a command", ["rpush", "list", ...keys(50)]],
  [
    "a script",
    [
      "eval",
      "for i = 0, 49 do redis.call('rpush', 'list', 'k' .. i) end return redis.call('sunionstore', 'a', 'b')",
      "0",
    ],
  ],
])("a client blocked on a key that %s pushes to is served before later writes", async (_, long) => {
  await run(["sadd", "b", ...keys(600)]);
  const waiting = run(["blpop", "list", "0"]);
  await until(async () => /blocked_clients:1/.test(String(await run(["info", "clients"]))), "the client to wait");
  const held = holdNext();
  const written = run(long);
  const goOn = await held;
  const before = solo.server.stats.commands;
  const later = run(["lpop", "list"]);
  await until(() => solo.server.stats.commands > before, "the later write to arrive");
  goOn();
  await written;
  expect([await waiting, await later]).toEqual([["*2 [$4 list, $2 k0]"], ["$2 k1"]]);
});

it("a script's slow commands run on the worker thread, in order with its fast ones", async () => {
  await run(["sadd", "set", ...keys(600)]);
  const runIn = vi.spyOn(LongWrites.prototype, "runIn");
  const held = holdNext();
  const script = `redis.call('sadd', 'set', 'more')
    local stored = redis.call('sunionstore', 'union', 'set')
    redis.call('spop', 'union')
    return {stored, #redis.call('smembers', 'union')}`;
  const written = run(["eval", script, "0"], ["scard", "union"]);
  const goOn = await held;
  expect(await run(["scard", "set"], ["exists", "union"])).toEqual([":600", ":0"]);
  goOn();
  expect(await written).toEqual(["*2 [:601, :600]", ":600"]);
  expect(runIn).toHaveBeenCalledTimes(2);
});

it("a script whose slow commands together exceed the work limit writes nothing", async () => {
  await run(["sadd", "set", ...keys(600)]);
  const script = "for i = 1, 50 do redis.call('sunionstore', 'union' .. i, 'set') end";
  expect(await run(["eval", script, "0"], ["dbsize"])).toEqual([
    expect.stringMatching(/^-ERR the command needs more than 10000 steps/),
    ":1",
  ]);
});

it.each<[string, Words, () => unknown]>([
  ["only reads", ["ping"], () => vi.spyOn(LongReads.prototype, "run")],
  ["writes", ["incr", "n"], () => vi.spyOn(LongWrites.prototype, "attempt")],
  ["has a script", ["eval", "return 1", "0"], () => vi.spyOn(LongWrites.prototype, "runIn")],
])("a slow read runs on a worker thread inside a transaction that %s", async (_, other, spy) => {
  await run(["rpush", "list", ...keys(1500)]);
  const reads = [
    ["lrange", "list", "0", "-1"],
    ["get", "list"],
    ["llen", "list"],
  ];
  const alone = await run(...reads);
  const moved = spy();
  const [all] = (await run(["multi"], ...reads, other, ["exec"])).slice(-1);
  expect(all).toBe(`*4 [${alone.join(", ")}, ${other[0] === "ping" ? "+PONG" : ":1"}]`);
  expect(moved).toHaveBeenCalledOnce();
});

it("every member precomputes a slow write, and a primary gives up its role if its worker thread hangs", {
  timeout: 120_000,
}, async () => {
  await using group = await Group.create();
  for (const id of ["a", "b"]) await group.start(id);
  const { replica } = await group.settled();
  const kept = group.members.map((member) => vi.spyOn(member.replica.store, "setPrepared"));
  expect(await send(replica.server.port, ["mset", ...pairs("v", 17_000)], ["del", "k0"])).toEqual(["+OK", ":1"]);
  await until(() => group.members.every((member) => member.replica.store.reader().size === 16_999), "equal data");
  expect(kept.map(({ mock }) => mock.calls.length)).toEqual([1, 1]);
  vi.spyOn(JobThread.prototype, "call").mockResolvedValueOnce(new ThreadError("stalled", "it hangs"));
  expect(await send(replica.server.port, ["mset", ...pairs("w", 17_000)])).toEqual([
    "-ERR the write was ended, and nothing was changed: it hangs",
  ]);
  const leads = (member: (typeof group.members)[number]) => member.replica.log.status().role === "primary";
  await until(() => group.members.some((member) => member.replica !== replica && leads(member)), "the other to lead");
});

it.each(["2", "3"])(
  "a slow XREADGROUP runs on the worker thread, and delivers each entry once, in RESP%s",
  async (version) => {
    const ids = keys(400).map((_, n) => `${n + 1}-1`);
    await run(...ids.map((id) => ["xadd", "long", id, "f", "v".repeat(50)]), ["xadd", "short", "1-1", "f", "v"]);
    await run(...["long", "short", "empty"].map((key) => ["xgroup", "create", key, "g", "0", "mkstream"]));
    const hello = ["hello", version];
    const [, expected] = await run(hello, ["xread", "streams", "short", "long", "empty", "0", "0", "0"]);
    const runIn = vi.spyOn(LongWrites.prototype, "runIn");
    const read = ["xreadgroup", "group", "g", "c", "streams", "short", "long", "empty", ">", ">", ">"];
    const [, first, second, pending] = await run(hello, read, read, ["xpending", "long", "g"]);
    expect(runIn).toHaveBeenCalled();
    expect(first).toBe(expected);
    expect(second).toBe((await run(hello, ["xread", "streams", "empty", "0"]))[1]);
    expect(pending).toMatch(/^\*4 \[:400, /);
  },
);

it("a slow XREADGROUP that is aborted by SCRIPT KILL delivers nothing", async () => {
  await run(...keys(400).map((key) => ["xadd", "long", "*", key, "v"]), ["xgroup", "create", "long", "g", "0"]);
  const { runIn } = LongWrites.prototype;
  vi.spyOn(LongWrites.prototype, "runIn").mockImplementationOnce(async function (this: LongWrites, ...args) {
    await run(["script", "kill"]);
    return runIn.apply(this, args);
  });
  const replies = await run(["xreadgroup", "group", "g", "c", "streams", "long", ">"], ["xpending", "long", "g"]);
  expect(replies).toEqual([expect.stringContaining("killed"), expect.stringMatching(/^\*4 \[:0, /)]);
});
