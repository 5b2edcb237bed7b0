import { Worker } from "node:worker_threads";
import { tempDir } from "@coracle/testing";
import { afterEach, beforeEach, expect, it, onTestFinished, vi } from "vitest";
import { compiledUrl, JobThread, superviseThread } from "../src/threads/index.ts";

/** Sends its first message if it has one. Then it runs each message as code, and answers with the value. */
const PROGRAM = `const { parentPort, workerData } = require("node:worker_threads");
if (workerData) parentPort.postMessage(workerData);
parentPort.on("message", (code) => code === "stop" ? process.exit() : parentPort.postMessage(eval(code)));`;
const start = (workerData?: object) => new Worker(PROGRAM, { eval: true, workerData });

const dir = tempDir(beforeEach, afterEach);

function fakeIntervals(): void {
  vi.useFakeTimers({ toFake: ["setInterval", "clearInterval"] });
  onTestFinished(() => void vi.useRealTimers());
}

function jobThread() {
  const thread = new JobThread(start);
  onTestFinished(() => thread.end());
  return thread;
}

it.each([
  ["file:///src/house/wal/src/log/open.ts", "file:///src/house/wal/dist/log/worker.js"],
  ["file:///src/house/wal/dist/log/open.js", "file:///src/house/wal/dist/log/worker.js"],
])("compiledUrl finds the file in dist from %s, in a checkout below a folder named src", (from, url) =>
  expect(compiledUrl("./worker.js", from).href).toBe(url),
);

it("a retired thread finishes its job, and the next job gets another", async () => {
  const thread = jobThread();
  const count = "globalThis.jobs = (globalThis.jobs ?? 0) + 1";
  expect(await thread.call(count)).toBe(1);
  const underWay = thread.call(count);
  thread.retire();
  expect([await underWay, await thread.call(count)]).toEqual([2, 1]);
  thread.retire();
  expect(await thread.call(count)).toBe(1);
});

it("a thread that still calls LMDB after its answer is ended without aborting the process", async () => {
  const program = `const { parentPort, workerData } = require("node:worker_threads");
  const table = require("lmdb").open({ path: workerData });
  require("@coracle/base/threads").serveJobs(() => {
    [...table.getKeys()];
    const cursor = table.db.availableCursor;
    cursor.close();
    parentPort.postMessage("answer");
    for (const endsAt = Date.now() + 100; Date.now() < endsAt;) for (let n = 0; n < 1000; n++) cursor.close();
  });`;
  const exitCodes = [];
  const start = () => new Worker(program, { eval: true, workerData: dir }).on("exit", (code) => exitCodes.push(code));
  const thread = new JobThread(start, { exitsItself: true });
  for (let n = 0; n < 3; n++) {
    expect(await thread.call("job")).toBe("answer");
    await thread.end();
  }
  expect(exitCodes).toEqual([0, 0, 0]);
});

it("the watchdog aborts a job that hangs, but not a slow one that makes progress", async () => {
  fakeIntervals();
  const thread = jobThread();
  const watchdog = { progress: new Int32Array(1), maxStallMs: 10_000 };
  const hung = thread.call("for (;;);", { watchdog });
  vi.advanceTimersByTime(10_000);
  expect(await hung).toMatchObject({ code: "stalled", message: "it has made no progress for 10 s" });
  const slow = thread.call("1", { watchdog });
  for (let left = 20; left > 0; left--) {
    vi.advanceTimersByTime(9000);
    Atomics.add(watchdog.progress, 0, 1);
  }
  expect(await slow).toBe(1);
});

it("the watchdog has another limit for a thread's start", async () => {
  fakeIntervals();
  const watchdog = { progress: new Int32Array(1), maxStallMs: 10_000, maxStartMs: 60_000 };
  for (const seconds of [60, 10]) {
    const hung = jobThread().call("for (;;);", { watchdog });
    vi.advanceTimersByTime(60_000);
    expect(await hung).toMatchObject({ message: `it has made no progress for ${seconds} s` });
    Atomics.add(watchdog.progress, 0, 1);
  }
});

it("a job thread reports why a job failed, and runs the next one on a new thread", async () => {
  const thread = jobThread();
  expect(await thread.call("throw new RangeError('too deep')")).toMatchObject({ message: "too deep" });
  expect(await thread.call("process.exit()")).toMatchObject({ code: "ended" });
  expect(await thread.call("for (;;);", { signal: AbortSignal.abort() })).toMatchObject({ code: "aborted" });
  expect(await thread.call("1")).toBe(1);
});

it("the supervisor replaces a thread that throws or hangs, and terminates one that does not stop", async () => {
  fakeIntervals();
  const [restarts, reasons] = [[], []];
  let worker = start({ port: 7 });
  const { ready, stop } = await superviseThread(worker, {
    restart(...args) {
      restarts.push(args);
      worker = start({ port: 8 });
      return worker;
    },
    onExit: ({ message }) => reasons.push(message),
    stopMs: 1,
    maxSilenceMs: 10_000,
  });
  onTestFinished(stop);
  worker.postMessage("throw new RangeError('too deep')");
  await expect.poll(() => vi.advanceTimersByTime(restarts.length * 10_000) && restarts.length).toBe(2);
  worker.postMessage("for (;;);");
  await stop();
  expect(reasons).toEqual(["too deep", "it has made no progress for 10 s"]);
  expect(restarts).toEqual([
    [ready, 1],
    [{ port: 7 }, 2],
  ]);
  expect(worker.threadId).toBe(-1);
});

it("the supervisor rejects if the first thread fails, and ends that thread", async () => {
  const [worker, restart] = [start({ type: "failed", message: "port in use" }), vi.fn()];
  await expect(superviseThread(worker, { restart, onExit() {}, stopMs: 1 })).rejects.toThrow("port in use");
  expect([worker.threadId, restart.mock.calls]).toEqual([-1, []]);
});
