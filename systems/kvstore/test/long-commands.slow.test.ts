/** A command that was given up halfway on the main thread is not attempted there at every call. */
import { afterEach, expect, it, vi } from "vitest";
import { LongReads } from "../src/server/reads/long-reads.ts";
import { workLimitsOf } from "../src/server/work-limits.ts";
import { LongWrites } from "../src/server/writes/long-writes.ts";
import { LongCommands } from "../src/store/long-commands.ts";
import { send } from "./support/conversation.ts";
import { sharedSolo } from "./support/fixtures.ts";

const solo = sharedSolo({ workLimits: { ...workLimitsOf(), longSteps: 10_000 } });
const run = (...commands) => send(solo.server.port, ...commands);
const names = (count) => Array.from({ length: count }, (_, n) => `k${n}`);

afterEach(() => vi.restoreAllMocks());

it("attempts become rarer while they fail, and one that succeeds ends that", () => {
  const known = new LongCommands();
  const args = [Buffer.from("*")];
  const attemptsIn = (calls, wastedSteps) =>
    [...Array(calls).keys()].filter(() => {
      if (known.skips("keys", args)) return false;
      known.attempted("keys", args, wastedSteps);
      return true;
    });
  expect(attemptsIn(3, 10)).toEqual([0, 1, 2]);
  expect(attemptsIn(52, 50_000)).toEqual([0, 3, 8, 17, 34, 51]);
  expect([known.skips("keys", [Buffer.from("a*")]), known.skips("smembers", args)]).toEqual([false, false]);
  expect(attemptsIn(19, 0)).toEqual([16, 17, 18]);
});

it.each([
  ["read", ["sort", "set", "by", "weight*", "limit", "0", "0"], "*0", 14_000, LongReads.prototype, "run"],
  ["write", ["sunionstore", "copy", "set"], ":1200", 1200, LongWrites.prototype, "attempt"],
])("a long %s that is repeated goes straight to the worker thread", async (_, command, reply, size, thread, method) => {
  await run(["flushall"], ["sadd", "set", ...names(size)]);
  const [attempted, moved] = [vi.spyOn(LongCommands.prototype, "attempted"), vi.spyOn(thread, method)];
  for (let call = 0; call < 8; call++) expect(await run(command)).toEqual([reply]);
  expect(moved).toHaveBeenCalledTimes(8);
  expect(attempted.mock.calls.length).toBeLessThan(8);
});
