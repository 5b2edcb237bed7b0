import { setImmediate as turn } from "node:timers/promises";
import { describe, expect, it } from "vitest";
import { persistTo } from "../src/driver/persist.ts";
import { Stepper } from "../src/driver/stepper.ts";
import { META } from "./support/core.ts";

describe.each([
  ["a change of the meta file", { meta: META }],
  ["a truncation of the log", { truncateAfter: 9 }],
])("%s", (_, first) => {
  /** Submits two inputs, of which the first needs the disk. */
  function start() {
    const disk = { finish: (): void => {}, fail: (_: Error): void => {} };
    const write = () => new Promise<void>((finish, fail) => Object.assign(disk, { finish, fail }));
    const events: string[] = [];
    const batches = [first, {}];
    const fail = () => void events.push("failed");
    const stepper = new Stepper({ step: () => batches.shift() } as never, {
      stepTime: () => ({ now: 0, termLeftMs: 0 }),
      persist: persistTo({ write }, { truncateAfter: write }, { info: () => {} }, fail),
      perform: (_, batch) => void events.push(batch === first ? "first" : "second"),
      drop: () => {},
      fail,
    });
    for (let count = 0; count < 2; count++) stepper.submit({ type: "tick" });
    return { disk, events };
  }

  it("is durable before the other effects of its protocol step, and those of later steps, are performed", async () => {
    const { disk, events } = start();
    await turn();
    expect(events).toEqual([]);
    disk.finish();
    await turn();
    expect(events).toEqual(["first", "second"]);
  });

  it("that fails is reported, and no further effects are performed", async () => {
    const { disk, events } = start();
    disk.fail(new RangeError("the disk is broken"));
    await turn();
    expect(events).toEqual(["failed"]);
  });
});
