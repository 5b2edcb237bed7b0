import { setImmediate as turn } from "node:timers/promises";
import { expect, it } from "vitest";
import { SlowCallQueue } from "../../src/rpc/slow-call-queue.ts";

/** `slow(name)` is a call that takes 100 ms. */
function setUp() {
  let now = 0;
  const done: string[] = [];
  const slow = (name: string) => () => {
    now += 100;
    done.push(name);
    return name;
  };
  return { turns: new SlowCallQueue(() => now), done, slow };
}

it("slow methods yield to the event loop between calls, and keep their order", async () => {
  const { turns, done, slow } = setUp();
  expect(turns.schedule(() => "quick")).toBe("quick");
  expect(turns.schedule(slow("first"))).toBe("first");
  const rest = ["second", "third"].map((name) => turns.schedule(slow(name)));
  const failed = turns.schedule(() => {
    throw new RangeError("it failed");
  });
  expect(done).toEqual(["first"]);
  await turn();
  expect(done).toEqual(["first", "second"]);
  expect(await Promise.all(rest)).toEqual(["second", "third"]);
  await expect(failed).rejects.toThrow("it failed");
  await turn();
  expect(turns.schedule(() => "quick")).toBe("quick");
});

it("queued calls of disconnected clients are skipped", async () => {
  const { turns, done, slow } = setUp();
  turns.schedule(slow("first"));
  const left = [turns.schedule(slow("second"), () => true), turns.schedule(slow("third"), () => true)];
  const refused = Promise.allSettled(left);
  const last = turns.schedule(slow("last"));
  await turn();
  expect(done).toEqual(["first", "last"]);
  expect((await refused).map(({ status }) => status)).toEqual(["rejected", "rejected"]);
  await last;
});
