/** Waiting for a core neither ends a batch nor makes a script long. */
import { Worker } from "node:worker_threads";
import { afterEach, expect, it, vi } from "vitest";
import { cpuTime } from "../src/cpu-time.ts";
import { ScriptCalls } from "../src/server/commands/script-calls.ts";
import { LongScript } from "../src/server/scripts/long-script.ts";
import { send, type Words } from "./support/conversation.ts";
import { sharedSolo } from "./support/fixtures.ts";

const solo = sharedSolo();
const run = (...commands: Words[]) => send(solo.server.port, ...commands);
const addTwo = (key: string): Words => [
  "eval",
  "redis.call('incr', KEYS[1]) return redis.call('incr', KEYS[1])",
  "1",
  key,
];
afterEach(() => void vi.restoreAllMocks());

/** Both clocks stand still, except that `advance` may move them at each command of a script. */
function atEachCall(advance: (clocks: { wallMs: number; cpuMs: number }) => void): void {
  const clocks = { wallMs: performance.now(), cpuMs: 0 };
  const { call } = ScriptCalls.prototype;
  vi.spyOn(performance, "now").mockImplementation(() => clocks.wallMs);
  vi.spyOn(cpuTime, "now").mockImplementation(() => clocks.cpuMs);
  vi.spyOn(ScriptCalls.prototype, "call").mockImplementation(function (this: ScriptCalls, words) {
    advance(clocks);
    return call.call(this, words);
  });
}

it.skipIf(process.platform !== "linux")(
  "a thread's CPU time has its own work, but no waits or other threads",
  async () => {
    const done = new Int32Array(new SharedArrayBuffer(4));
    const program = `const { workerData } = require("node:worker_threads"), before = process.cpuUsage();
    while (process.cpuUsage(before).user + process.cpuUsage(before).system < 100_000);
    Atomics.store(workerData, 0, 1), Atomics.notify(workerData, 0);`;
    const worker = new Worker(program, { eval: true, workerData: done, execArgv: [] });
    const before = cpuTime.now();
    Atomics.wait(done, 0, 0);
    expect(cpuTime.now() - before).toBeLessThan(50);
    await worker.terminate();
    const usage = process.cpuUsage();
    while (cpuTime.now() - before < 50) expect(process.cpuUsage(usage).user).toBeLessThan(5_000_000);
  },
);

it.each([
  ["waits for a core don't end a batch", "wallMs", 10, 1],
  ["waits that would delay heartbeats end a batch", "wallMs", 30, 2],
  ["work ends a batch", "cpuMs", 2.1, 2],
])("%s", async (_, clock, ms, expected) => {
  atEachCall((clocks) => (clocks[clock] += ms));
  const { entries } = solo.log;
  await run(...Array(10).fill(addTwo("batch")));
  expect(solo.log.entries - entries).toBe(expected);
});

it("short scripts need no thread, however long those before them in a transaction have waited", async () => {
  const inThread = vi.spyOn(LongScript.prototype, "run");
  atEachCall((clocks) => (clocks.wallMs += 100));
  expect((await run(["multi"], addTwo("waits"), addTwo("waits"), ["exec"])).at(-1)).toBe("*2 [:2, :4]");
  expect(inThread).not.toHaveBeenCalled();
});

it("a short script that was slow once, as cold code is, runs again in its place and without a thread", async () => {
  const inThread = vi.spyOn(LongScript.prototype, "run");
  let calls = 0;
  atEachCall((clocks) => (clocks.cpuMs += ++calls === 3 ? 100 : 0));
  expect(await run(...Array(3).fill(addTwo("cold")), ["script", "kill"])).toEqual([
    ":2",
    ":4",
    ":6",
    expect.stringMatching(/^-NOTBUSY/),
  ]);
  expect(inThread).not.toHaveBeenCalled();
});

it("the start of a script's thread does not count towards BUSY", async () => {
  const clock = vi.spyOn(performance, "now").mockReturnValue(0);
  const script = new LongScript({ busyMs: 60_000 }, () => {});
  const refusals: unknown[] = [];
  const callFromThread = (): void => {
    refusals.push(script.refusal?.message.slice(0, 4));
    clock.mockImplementation(() => 200_000 + clock.mock.calls.length);
  };
  script.announce({ name: "eval", isFunction: false, words: [] });
  const result = script.run({ source: "redis.call('a') redis.call('b')", keys: [], args: [] }, { callFromThread }, 0);
  clock.mockImplementation(() => 100_000 + clock.mock.calls.length);
  await result.finally(() => script.end());
  expect(refusals).toEqual([undefined, "BUSY"]);
});
