/**
 * Walks the table of commands: each row must have a bound, and keep it. What a call costs is counted here at LMDB,
 * apart from the server's own meter.
 */
import { afterAll, beforeAll, describe, expect, it, vi } from "vitest";
import { COMMANDS } from "../src/server/commands/commands.ts";
import { LmdbTable } from "../src/store/lmdb-table.ts";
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

beforeAll(async () => {
  const limits = { maxBytes: 2 ** 30, maxSteps: 1e7 };
  solo = await startSolo({ workLimits: limits });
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
  const [reply = ""] = await send(solo.server.port, wordsOf(line));
  expect(readBytes).toBeLessThan(MAX_READ_BYTES);
  expect(solo.store.use.pendingBytes).toBeLessThan(LIMITS.maxBytes);
  return reply.slice(0, 200);
}

it("every command is listed under exactly one kind of cost limit", () => {
  const { BOUNDED_OTHERWISE, ...lists } = calls;
  const named = [...Object.values(lists), ...Object.values(BOUNDED_OTHERWISE)].flat().map((line) => wordsOf(line)[0]);
  expect(named.sort()).toEqual(COMMANDS.map(({ name }) => name).sort());
});

it("every command that reads or writes data has a worst-case call in this test", () => {
  const uncalled = new Set([...calls.WITHOUT_KEYS, ...Object.values(calls.BOUNDED_OTHERWISE).flat()]);
  expect(COMMANDS.filter(({ name, kind }) => uncalled.has(name) && kind !== "session")).toEqual([]);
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
