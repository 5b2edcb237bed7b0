import { setImmediate as turn } from "node:timers/promises";
import { expect, it } from "vitest";
import { SlowCallQueue } from "../../src/rpc/slow-call-queue.ts";

it("slow methods yield to the event loop between calls, and keep their order", async () => {
  let now = 0;
  const turns = new SlowCallQueue(() => now);
  const done: string[] = [];
  const slow = (name: string) => () => {
    now += 100;
    done.push(name);
    return name;
  };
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
  let now = 0;
  const turns = new SlowCallQueue(() => now);
  const done: string[] = [];
  const slow = (name: string) => () => {
    now += 100;
    done.push(name);
  };
  turns.take(slow("first"));
  const left = [turns.take(slow("second"), () => true), turns.take(slow("third"), () => true)];
  const refused = Promise.allSettled(left);
  const last = turns.take(slow("last"));
  await turn();
  expect(done).toEqual(["first", "last"]);
  expect((await refused).map(({ status }) => status)).toEqual(["rejected", "rejected"]);
  await last;
});
