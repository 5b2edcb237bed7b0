/**
 * Walks the table of commands: each row must have a bound, and keep it. What a call costs is counted here at LMDB,
 * apart from the server's own meter.
 */
import { afterAll, beforeAll, describe, expect, it, vi } from "vitest";
import { COMMANDS as SENTINEL_COMMANDS } from "../src/sentinel/commands.ts";
import { subcommands as sentinelSubcommands } from "../src/sentinel/subcommands.ts";
import { COMMANDS } from "../src/server/commands/commands.ts";
import type { Shards } from "../src/shards/types.ts";
import { LmdbTable } from "../src/store/lmdb/lmdb-table.ts";
import * as calls from "./support/bounded-calls.ts";
import { send, wordsOf } from "./support/conversation.ts";
import { type SoloServer, startSolo } from "./support/solo-server.ts";

const LIMITS = { maxBytes: 128 * 1024, maxSteps: 400 };
const BIG_BYTES = 500_000;
const MEMBERS = 4000;
/** A long string can't be read in parts, and a command may read it for its estimate and for its dry run. */
const MAX_READ_BYTES = 3 * BIG_BYTES + 100_000;
const REFUSAL = /^-ERR the command needs more than .*(MAX_COMMAND_MIB|steps of work)/;

let solo: SoloServer;
let readBytes = 0;

/** One shard with all slots. It is on only for CLUSTER, since the other calls have keys of several slots. */
const shards = {
  isOn: false,
  route: () => ({ kind: "serve" }),
  subscribe: () => {},
  onSlotsLeft: () => {},
  bus: { onMessage: () => {} },
};

beforeAll(async () => {
  const limits = { maxBytes: 2 ** 30, maxSteps: 1e7 };
  solo = await startSolo({ workLimits: limits }, { shards: shards as unknown as Shards });
  const names = Array.from({ length: MEMBERS }, (_, i) => String(i).padEnd(1000, "x")).concat("small");
  const big = "x".repeat(BIG_BYTES);
  await send(
    solo.server.port,
    ["set", "big", big],
    ["rpush", "huge", big],
    ["mset", ...names.flatMap((name) => [`key:${name}`, "v"])],
    ["rpush", "list", ...names],
    ["sadd", "set", ...names],
    ["hset", "hash", ...names.flatMap((name) => [name, "v"])],
    ["zadd", "zset", ...names.flatMap((name) => ["0", name])],
    ["geoadd", "geo", ...names.flatMap((name) => ["0", "0", name])],
    ...names.map((name, i) => ["xadd", "stream", `${i + 1}-1`, "field", name]),
    ["xgroup", "create", "stream", "group", "0"],
    ["xreadgroup", "group", "group", "reader", "streams", "stream", ">"],
    [
      "function",
      "load",
      "#!lua name=l\nredis.register_function('copy', function() redis.call('copy','list','new') end)",
    ],
  );
  Object.assign(limits, LIMITS);
  countReads();
}, 120_000);

afterAll(async () => {
  vi.restoreAllMocks();
  await solo[Symbol.asyncDispose]();
});

function countReads(): void {
  const { get, find, rows } = LmdbTable.prototype;
  vi.spyOn(LmdbTable.prototype, "get").mockImplementation(function (this: LmdbTable, ...args) {
    const stored = get.apply(this, args);
    readBytes += stored?.length ?? 0;
    return stored;
  });
  vi.spyOn(LmdbTable.prototype, "find").mockImplementation(function (this: LmdbTable, ...args) {
    const span = find.apply(this, args);
    readBytes += span ? span.end - span.start : 0;
    return span;
  });
  vi.spyOn(LmdbTable.prototype, "rows").mockImplementation(function* (this: LmdbTable, query) {
    for (const row of rows.call(this, query)) {
      readBytes += row.key.length + row.stored.length;
      yield row;
    }
  });
}

/** Resolves with the reply, once it has checked what the call has cost the serving thread. */
async function costed(line: string): Promise<string> {
  await solo.store.flush();
  readBytes = 0;
  shards.isOn = line.startsWith("cluster ");
  const [reply = ""] = await send(solo.server.port, wordsOf(line));
  expect(readBytes).toBeLessThan(MAX_READ_BYTES);
  expect(solo.store.use.pendingBytes).toBeLessThan(LIMITS.maxBytes);
  return reply.slice(0, 200);
}

/** The names of a command's rows: its own, or those of its subcommands. */
const rowsOf = ({ name, subcommands }: { readonly name: string; readonly subcommands?: object | undefined }) =>
  subcommands
    ? Object.keys(subcommands).flatMap((word) => (word === "HELP" ? [] : `${name} ${word.toLowerCase()}`))
    : [name];

const { BOUNDED_OTHERWISE, SENTINEL_BOUNDS, BUS_BOUNDS: _, ...lists } = calls;

it("every command and subcommand has exactly one entry that says what bounds its time and memory", () => {
  const containers = new Set(COMMANDS.flatMap(({ name, subcommands }) => (subcommands ? name : [])));
  const named = [...Object.values(lists), ...Object.values(BOUNDED_OTHERWISE)].flat().map((line) => {
    const [name = "", word] = wordsOf(line);
    return containers.has(name) ? `${name} ${word}` : name;
  });
  expect(named.sort()).toEqual(COMMANDS.flatMap(rowsOf).sort());
});

it("every command of Sentinel's port is listed under exactly one kind of cost limit", () => {
  const rows = [...SENTINEL_COMMANDS.keys()].flatMap((name) =>
    rowsOf({ name, subcommands: name === "sentinel" ? sentinelSubcommands : undefined }),
  );
  expect(Object.values(SENTINEL_BOUNDS).flat().sort()).toEqual(rows.sort());
});

it("every command that reads or writes data has a worst-case call in this test", () => {
  const uncalled = new Set([...calls.WITHOUT_KEYS, ...Object.values(BOUNDED_OTHERWISE).flat()]);
  const rows = COMMANDS.filter(({ kind }) => kind !== "session").flatMap(rowsOf);
  expect(rows.filter((row) => uncalled.has(row))).toEqual([]);
});

it.each(calls.FEW_ARGUMENTS)("%s refuses more than 1024 arguments, and oversized ones", async (line) => {
  const [name = "", word = "", ...args] = wordsOf(line);
  const repeated = (count: number) => [name, word, ...Array(count).fill(args).flat()];
  const replies = await send(solo.server.port, repeated(2), repeated(1025), [name, word, "x".repeat(65_537)]);
  const refusal = expect.stringContaining("at most 1024 arguments");
  expect(replies).toEqual([expect.not.stringMatching(/^-/), refusal, refusal]);
});

it("CLIENT TRACKING prefixes are limited in length, and in total number per client", async () => {
  const track = (...prefixes: string[]) => [
    "client",
    "tracking",
    "on",
    "bcast",
    ...prefixes.flatMap((one) => ["prefix", one]),
  ];
  const hundred = Array.from({ length: 100 }, (_, i) => `${i}:`);
  expect(await send(solo.server.port, track("x".repeat(1901)), track(...hundred), track("more"))).toEqual([
    expect.stringContaining("at most 1900 bytes"),
    "+OK",
    "-ERR more than 100 prefixes",
  ]);
});

it("subscriptions are refused above their memory limit, and free their memory when they end", async () => {
  await using own = await startSolo({ workLimits: LIMITS });
  const [a, b] = ["a".repeat(1900), "b".repeat(1900)];
  const [, pattern, channel, , again] = await send(
    own.server.port,
    ["psubscribe", a],
    ["psubscribe", b],
    ["subscribe", "c".repeat(40_000)],
    ["punsubscribe", a],
    ["psubscribe", b],
  );
  const refusal = expect.stringMatching(/^-ERR the subscriptions of all clients/);
  expect([pattern, channel, again]).toEqual([refusal, refusal, expect.stringContaining("psubscribe")]);
});

describe("a command over the cost limit is refused, and adds no log entry:", () => {
  it.each([...calls.REFUSED_READS, ...calls.REFUSED_WRITES])("%s", async (line) => {
    const { entries } = solo.log;
    expect(await costed(line)).toMatch(REFUSAL);
    expect(solo.log.entries).toBe(entries);
  });
});

describe("a command within the cost limit succeeds:", () => {
  it.each([...calls.WALKING_READS, ...calls.SMALL_READS, ...calls.SMALL_WRITES])("%s", async (line) => {
    expect(await costed(line)).not.toMatch(/^-/);
  });
});
