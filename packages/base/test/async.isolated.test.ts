import { setTimeout as delay } from "node:timers/promises";
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { expect, it } from "vitest";
import { createSerialQueue, pause, withTimeout } from "../src/async.ts";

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
