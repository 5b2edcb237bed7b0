/** Commands whose work must not grow with data that they don't return. bench/kvstore-commands.ts has the times. */
import { eventually } from "@coracle/testing";
import { afterEach, beforeEach, expect, it, vi } from "vitest";
import { queriesWith } from "../src/server/commands/commands.ts";
import { ScanCursors } from "../src/server/cursors.ts";
import { workLimitsOf } from "../src/server/work-limits.ts";
import { LongWrites } from "../src/server/writes/long-writes.ts";
import { LONG, metered, NO_LIMITS, unlessLong, WorkMeter } from "../src/store/meter.ts";
import { send, wordsOf } from "./support/conversation.ts";
import { sharedSolo } from "./support/fixtures.ts";
import { seededRandom } from "./support/seeded-random.ts";

const solo = sharedSolo({ workLimits: { ...workLimitsOf(), longSteps: 2000 } });
const run = (...lines: string[]) => send(solo.server.port, ...lines.map(wordsOf));
const times = (count: number, line: (i: number) => string): string[] =>
  Array.from({ length: count }, (_, i) => line(i));
const untilBlocked = () =>
  eventually(async () => (await run("info clients")).join().includes("blocked_clients:1"), Boolean);

beforeEach(async () => void (await run("flushall")));
afterEach(() => void vi.restoreAllMocks());

function stepsOf(line: string, meter = new WorkMeter(NO_LIMITS)): number {
  const [name = "", ...args] = wordsOf(line);
  metered(meter, () =>
    queriesWith(new ScanCursors(), NO_LIMITS)(
      solo.store.reader(),
      name,
      args.map((arg) => Buffer.from(arg)),
    ),
  );
  return meter.steps;
}

it("XPENDING reads only the entries that it shows", async () => {
  await run(...times(101, (i) => `xadd s ${i}-1 f v`), "xgroup create s g 0");
  await run("xreadgroup group g a count 100 streams s >", "xreadgroup group g b streams s >");
  expect(await run("xpending s g", "xpending s g - + 10 b")).toEqual([
    "*4 [:101, $3 0-1, $5 100-1, *2 [*2 [$1 a, $3 100], *2 [$1 b, $1 1]]]",
    expect.stringMatching(/^\*1 \[\*4 \[\$5 100-1, \$1 b/),
  ]);
  expect(stepsOf("xpending s g") + stepsOf("xpending s g - + 10 b")).toBeLessThan(50);
});

it("DBSIZE stays exact through changes and flushes, and looks at each changed key once", async () => {
  const random = seededRandom(1);
  const keys = new Set<number>();
  for (let round = 0; round < 20; round++) {
    const lines = times(50, () => {
      const key = random(200);
      if (random(3) > 0) return keys.add(key) && `set k${key} v`;
      keys.delete(key);
      return `del k${key}`;
    });
    expect((await run(...lines, "dbsize")).at(-1)).toBe(`:${keys.size}`);
    expect(stepsOf("dbsize")).toBe(0);
    if (round % 7 === 0) await solo.store.flush();
  }
});

it("a collection that is scanned often shows each change, also once that is flushed or its id is reused", async () => {
  for (const [changes, ids] of [
    [["xadd s 1 f v", "xadd s 2 f v"], "1-0,2-0"],
    [["xadd s 3 f v", "xdel s 1"], "2-0,3-0"],
    [["flushall", "xadd s 4 f v"], "4-0"],
  ] as const) {
    const unflushed = (await run(...changes, "xrange s - +")).slice(-1);
    await solo.store.flush();
    for (const reply of [...unflushed, ...(await run(...times(10, () => "xrange s - +")))])
      expect(reply.match(/\d-0/g)?.join()).toBe(ids);
  }
});

it("RANDOMKEY returns no key that was just deleted, or is in another database", async () => {
  const replies = await run("set a 1", "randomkey", "rename a b", "randomkey", "select 1", "randomkey");
  expect(replies).toEqual(["+OK", "$1 a", "+OK", "$1 b", "+OK", "$-1"]);
});

it("pipelined blocking pops share log entries", async () => {
  await run(`rpush l ${times(90, (i) => `${10 + i}`).join(" ")}`);
  const { entries } = solo.log;
  expect(await run(...times(90, () => "blpop l 0"))).toEqual(times(90, (i) => `*2 [$1 l, $2 ${10 + i}]`));
  expect(solo.log.entries - entries).toBeLessThan(45);
});

it("nothing behind a blocked pop runs early, or with rights that its user has lost meanwhile", async () => {
  await run("rpush full a b c", "acl setuser u on nopass ~* +@all");
  const replies = run("auth u x", "blpop full 0", "blpop empty 0", "blpop full 0", "lpop full");
  await untilBlocked();
  expect(await run("llen full", "acl setuser u resetkeys ~empty", "rpush empty z")).toEqual([":2", "+OK", ":1"]);
  const denied = expect.stringMatching(/^-NOPERM/);
  expect(await replies).toEqual(["+OK", "*2 [$4 full, $1 a]", "*2 [$5 empty, $1 z]", denied, denied]);
});

it("a large XREAD or BLMPOP runs on the worker thread", async () => {
  await run(...times(400, (i) => `xadd s ${i}-1 f v`), ...times(10, () => `rpush l ${"item ".repeat(200)}`));
  const [entries, items] = await run("xrange s 1 +", "lrange l 0 -1");
  const offloaded = vi.spyOn(LongWrites.prototype, "runIn");
  expect(await run("xread streams none s 0 0-1", "blmpop 0 1 l left count 2000", "exists l")).toEqual([
    `*1 [*2 [$1 s, ${entries}]]`,
    `*2 [$1 l, ${items}]`,
    ":0",
  ]);
  expect(offloaded).toHaveBeenCalledTimes(2);
});

it("a walk that is too long for the main thread is not begun there, unless a limit may end it early", async () => {
  await run(...times(600, (i) => `sadd s m${i}`));
  const limits = { ...NO_LIMITS, longSteps: 2000 };
  for (const line of ["smembers s", "dump s", "sinter s s", "zunion 1 s"]) {
    const meter = new WorkMeter(NO_LIMITS);
    expect(unlessLong(limits, () => stepsOf(line, meter))).toBe(LONG);
    expect(meter.steps, line).toBeLessThan(50);
  }
  for (const line of ["sintercard 2 s s limit 1", "zintercard 2 s s limit 1"]) {
    await solo.store.flush();
    expect(unlessLong(limits, () => stepsOf(line))).toBeLessThan(50);
  }
});

it("DUMP walks a hash or a stream once", async () => {
  await run(...times(600, (i) => `hset h f${i} v`), ...times(600, (i) => `xadd s ${i}-1 f v`));
  await solo.store.flush();
  expect(stepsOf("dump h")).toBeLessThan(1.5 * stepsOf("hgetall h"));
  expect(stepsOf("dump s")).toBeLessThan(1.5 * stepsOf("xrange s - +"));
});
