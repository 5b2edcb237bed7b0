import { setTimeout as delay, setImmediate as nextTurn } from "node:timers/promises";
import { getHeapStatistics, setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { expect, it } from "vitest";
import { anySignal, createSerialQueue, pause, withTimeout } from "../src/async.ts";

it("a serial queue runs tasks in call order, and continues after one that failed", async () => {
  const inTurn = createSerialQueue();
  const done: string[] = [];
  const task = (name: string, ms: number) => async () => {
    await delay(ms);
    done.push(name);
    if (name === "b") throw new Error("b failed");
    return name;
  };
  const all = [inTurn(task("a", 20)), inTurn(task("b", 5)), inTurn(task("c", 0))];
  expect((await Promise.allSettled(all)).map(({ status }) => status)).toEqual(["fulfilled", "rejected", "fulfilled"]);
  expect(done).toEqual(["a", "b", "c"]);
});

it("a timeout's signal still fires after a garbage collection, and aborts pause()", async () => {
  setFlagsFromString("--expose-gc");
  const signal = withTimeout(new AbortController().signal, 200);
  expect(await pause(1)).toBe(true);
  runInNewContext("gc")();
  expect([await pause(30_000, signal), signal.reason?.name]).toEqual([false, "TimeoutError"]);
});

it("a combined signal aborts with the reason of the first of its signals, also if that has aborted already", () => {
  const [server, request] = [new AbortController(), new AbortController()];
  const [own, other] = [anySignal([server.signal, request.signal]), anySignal([server.signal])];
  request.abort("hung up");
  expect([own.reason, other.aborted]).toEqual(["hung up", false]);
  server.abort("stopping");
  expect([own.reason, other.reason, anySignal([server.signal]).reason]).toEqual(["hung up", "stopping", "stopping"]);
});

it("a signal that lives long keeps nothing of the requests that have ended", async () => {
  setFlagsFromString("--expose-gc");
  const server = new AbortController();
  const heapAfter = async (requests: number) => {
    for (let count = 0; count < requests; count++) {
      const request = new AbortController();
      anySignal([server.signal, request.signal]);
      request.abort("answered");
    }
    // Weak references hold until the end of the turn.
    await nextTurn();
    runInNewContext("gc")();
    return getHeapStatistics().used_heap_size;
  };
  const requests = 20_000;
  const before = await heapAfter(2000);
  expect(((await heapAfter(requests)) - before) / requests).toBeLessThan(25);
  expect(server.signal.aborted).toBe(false);
});
