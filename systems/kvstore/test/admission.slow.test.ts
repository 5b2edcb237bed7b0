/** Commands that take far longer than their estimate and their steps say must not hold the serving thread. */
import { afterEach, beforeEach, expect, it, onTestFinished, vi } from "vitest";
import { cpuTime } from "../src/cpu-time.ts";
import { LayeredKeyspace } from "../src/store/keyspaces/layered-keyspace.ts";
import { send, type Words } from "./support/conversation.ts";
import { redisClient, sharedSolo } from "./support/fixtures.ts";

const solo = sharedSolo();
const run = (...commands: Words[]) => send(solo.server.port, ...commands);
const CALLS = 300;
const times = (...words: string[]): Words[] => Array.from({ length: CALLS }, () => words);

/** On this thread, each lookup of a key seems to take a millisecond. */
let addedMs = 0;

beforeEach(async () => {
  await run(["hset", "h", "n", "0"]);
  const [now, cpuNow, { get }] = [performance.now.bind(performance), cpuTime.now, LayeredKeyspace.prototype];
  vi.spyOn(performance, "now").mockImplementation(() => now() + addedMs);
  vi.spyOn(cpuTime, "now").mockImplementation(() => cpuNow(now()) + addedMs);
  vi.spyOn(LayeredKeyspace.prototype, "get").mockImplementation(function (this: LayeredKeyspace, ...args) {
    addedMs++;
    return get.apply(this, args);
  });
});
afterEach(() => void vi.restoreAllMocks());

/** The returned function tells the most time that was added between two rounds of the event loop. */
function watchEventLoop(): () => number {
  let [longestMs, before] = [0, addedMs];
  const tick = (): void => {
    [longestMs, before] = [Math.max(longestMs, addedMs - before), addedMs];
    timer = setImmediate(tick);
  };
  let timer = setImmediate(tick);
  onTestFinished(() => clearImmediate(timer));
  return () => Math.max(longestMs, addedMs - before);
}

const [WRITES, READS] = [times("hincrby", "h", "n", "1"), times("hget", "h", "n")];

it.each<[string, Words[], number]>([
  ["a pipeline of writes", WRITES, CALLS],
  ["a pipeline of reads", READS, 0],
  ["a transaction of writes", [["multi"], ...WRITES, ["exec"]], CALLS],
  ["a transaction of reads", [["multi"], ...READS, ["exec"]], 0],
  ["a transaction that reads and publishes", [["multi"], ["publish", "c", "m"], ...READS, ["exec"]], 0],
  ["a script", [["eval", `for i = 1, ${CALLS} do redis.call('hincrby', 'h', 'n', 1) end`, "0"]], CALLS],
])("%s yields in time, and takes effect once", async (_, commands, sum) => {
  const longestMs = watchEventLoop();
  const replies = await run(...commands, ["hincrby", "h", "n", "0"]);
  expect(replies.join()).not.toContain("ERR");
  expect([replies.length, replies.at(-1)]).toEqual([commands.length + 1, `:${sum}`]);
  expect(longestMs()).toBeGreaterThan(0);
  expect(longestMs()).toBeLessThan(100);
});

it("RESTORE of a large value yields in time", async () => {
  await run(...times("xadd", "s", "*", "f", "v"));
  const client = redisClient(solo.server.port);
  const payload = await client.dumpBuffer("s");
  const longestMs = watchEventLoop();
  expect(await client.restore("copy", 0, payload)).toBe("OK");
  expect(longestMs()).toBeLessThan(100);
  expect(await client.xrange("copy", "-", "+")).toEqual(await client.xrange("s", "-", "+"));
});
