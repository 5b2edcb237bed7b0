/** The log's time never runs backwards, so after a clock that was ahead, it is ahead of the primary's. */
import { expect, it } from "vitest";
import { encodeEntry } from "../src/store/entry.ts";
import { send, wordsOf } from "./support/conversation.ts";
import { startSolo } from "./support/solo-server.ts";

const DAY_MS = 86_400_000;

async function answersBehindLog(...lines: string[]): Promise<string[]> {
  await using solo = await startSolo();
  await solo.log.propose(encodeEntry(Date.now() + DAY_MS, []));
  return await send(solo.server.port, ...lines.map(wordsOf));
}

it.each([
  ["SET", ["set k v ex 100"]],
  ["EXPIRE", ["set k v", "expire k 100"]],
  ["GETEX", ["set k v", "getex k ex 100"]],
  ["RESTORE", [`eval "redis.call('set', 'a', 'v') redis.call('restore', 'k', 100000, redis.call('dump', 'a'))" 0`]],
  ["a transaction", ["multi", "setex k 100 v", "exec"]],
  ["a script", [`eval "return redis.call('set', 'k', 'v', 'px', 100000)" 0`]],
])("a TTL set by %s counts from the last log entry's time if the primary's clock is behind that", async (_, lines) => {
  expect((await answersBehindLog(...lines, "ttl k")).at(-1)).toBe(":100");
});

it("a lock's TTL does not end early while the primary's clock is behind the last log entry's time", async () => {
  const [first, second] = await answersBehindLog("set lock a nx ex 100", "set lock b nx ex 100");
  expect([first, second]).toEqual(["+OK", "$-1"]);
});
