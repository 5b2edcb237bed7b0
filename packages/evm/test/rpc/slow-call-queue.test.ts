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
  expect(turns.take(() => "quick")).toBe("quick");
  expect(turns.take(slow("first"))).toBe("first");
  const rest = ["second", "third"].map((name) => turns.take(slow(name)));
  const failed = turns.take(() => {
    throw new RangeError("it failed");
  });
  expect(done).toEqual(["first"]);
  await turn();
  expect(done).toEqual(["first", "second"]);
  expect(await Promise.all(rest)).toEqual(["second", "third"]);
  await expect(failed).rejects.toThrow("it failed");
  await turn();
  expect(turns.take(() => "quick")).toBe("quick");
});

it("queued calls of disconnected clients are skipped", async () => {
  const { turns, done, slow } = setUp();
  turns.take(slow("first"));
  const left = [turns.take(slow("second"), () => true), turns.take(slow("third"), () => true)];
  const refused = Promise.allSettled(left);
  const last = turns.take(slow("last"));
  await turn();
  expect(done).toEqual(["first", "last"]);
  expect((await refused).map(({ status }) => status)).toEqual(["rejected", "rejected"]);
  await last;
});
