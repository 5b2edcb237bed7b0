/** After a clock that was ahead, the log's time is ahead of the primary's until it is set back. */
import { expect, it } from "vitest";
import { SLOTS } from "../src/shards/slot.ts";
import { operation } from "../src/store/apply/operations.ts";
import { encodeEntry } from "../src/store/encoding/entry.ts";
import { send, wordsOf } from "./support/conversation.ts";
import { many } from "./support/every-type.ts";
import { redisClient } from "./support/fixtures.ts";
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

const NOW = 1_000_000_000_000;
const LATER = NOW + 365 * DAY_MS;

it("after CLOCK RESET keys expire again, and none returns that clients have seen expired", async () => {
  let now = NOW;
  await using solo = await startSolo({}, {}, () => now);
  const client = redisClient(solo.server.port);
  await client.eval("for i = 1, 5500 do redis.call('set', i, 'v', 'ex', 100) end", 0);
  await solo.log.propose(encodeEntry(LATER, []));
  expect([await client.call("clock", "reset"), await client.call("clock", "reset")]).toEqual([LATER, 0]);
  await client.set("lock", "v", "PX", 1000);
  await client.set("session", "v", "PXAT", NOW + DAY_MS);
  now += 1000;
  expect(await client.keys("*")).toEqual(["session"]);
});

it("CLOCK RESET waits for a move of slots that keeps an expired key from being removed", async () => {
  await using solo = await startSolo({}, {}, () => NOW);
  const client = redisClient(solo.server.port);
  const change = (step: object) =>
    solo.log.propose(encodeEntry(LATER, [operation("slots", JSON.stringify({ ...step, id: "move" }))]));
  await client.set("lock", "v", "EX", 100);
  await change({ type: "join", storeId: "store", shard: 0, incarnation: "shard 0" });
  await change({ type: "begin", version: 1, count: SLOTS, to: 1, target: "shard 1" });
  await change({ type: "freeze" });
  const reset = async () => [await client.call("clock", "reset").catch(String), await client.get("lock")];
  expect(await reset()).toEqual([expect.stringContaining("TRYAGAIN"), null]);
  await change({ type: "abort" });
  expect(await reset()).toEqual([LATER, null]);
});

it("a stream entry that was delivered while the time was ahead is still listed, and can be claimed", async () => {
  await using solo = await startSolo({}, {}, () => NOW);
  const client = redisClient(solo.server.port);
  await solo.log.propose(encodeEntry(LATER, []));
  const lines = ["xadd s 1-0 f v", "xgroup create s g 0", "xreadgroup group g c streams s >", "clock reset"];
  await send(solo.server.port, ...lines.map(wordsOf));
  expect(await client.xpending("s", "g", "-", "+", 9)).toEqual([["1-0", "c", 0, 1]]);
  expect(await client.xclaim("s", "g", "d", 0, "1-0", "JUSTID")).toEqual(["1-0"]);
});

it("CLOCK REBASE restarts the times to live that count from the wrong time, in all databases", async () => {
  await using solo = await startSolo({}, {}, () => NOW);
  const ask = (line: string) => send(solo.server.port, ...line.split("; ").map(wordsOf));
  await solo.log.propose(encodeEntry(LATER, []));
  await send(solo.server.port, ["mset", ...many(1500, (i) => [`key ${i}`, "v"])]);
  await ask("set lock v ex 60; set long v ex 61; select 15; set lock v ex 5");
  expect(await ask(`clock rebase ${LATER} 60`)).toEqual([expect.stringContaining("run CLOCK RESET first")]);
  expect(await ask(`clock reset; clock rebase ${LATER} 60; ttl lock; pexpiretime long; select 15; ttl lock`)).toEqual([
    `:${LATER}`,
    ":2",
    ":60",
    `:${LATER + 61_000}`,
    "+OK",
    ":5",
  ]);
});

it("CLOCK RESET is refused while a member could not apply it", async () => {
  await using solo = await startSolo();
  await solo.log.propose(encodeEntry(Date.now() + DAY_MS, []));
  solo.log.become({ replicas: [{ id: "old", state: "streaming", commandsVersion: 6 }] });
  expect(await send(solo.server.port, ["clock", "reset"])).toEqual([expect.stringContaining("older version: old")]);
  expect(solo.log.entries).toBe(1);
});
