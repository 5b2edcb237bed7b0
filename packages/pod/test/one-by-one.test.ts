import { setTimeout as delay } from "node:timers/promises";
import { expect, it } from "vitest";
import { createSerialQueue } from "../src/serial-queue.ts";

it("runs tasks in the order of the calls, and goes on after one that failed", async () => {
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
