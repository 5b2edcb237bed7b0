import { expect, it } from "vitest";
import { callOnce, formatReply } from "../src/client/client.ts";
import { operation } from "../src/store/apply/operations.ts";
import { encodeEntry } from "../src/store/encoding/entry.ts";
import { startSolo } from "./support/solo-server.ts";

it("a script on a new primary waits for the writes of earlier primaries", async () => {
  await using solo = await startSolo();
  const { log, target } = solo;
  log.isReplaying = () => true;
  log.readBarrier = async () => {
    await callOnce(target, "SET", "balance", "100");
    log.isReplaying = () => false;
  };
  const script = "redis.call('SET', KEYS[1], (redis.call('GET', KEYS[1]) or 0) + 1) return redis.call('GET', KEYS[1])";
  expect(formatReply(await callOnce(target, "EVAL", script, "1", "balance"))).toBe("101");
});

it("a new primary evicts no key that an earlier one has made persistent", async () => {
  await using solo = await startSolo();
  const { log, target } = solo;
  const run = async (...words: string[]) => formatReply(await callOnce(target, ...words));
  await run("CONFIG", "SET", "maxmemory", "1kb", "maxmemory-policy", "volatile-lru");
  const { propose } = log;
  log.isReplaying = () => true;
  await run("SET", "session", "v".repeat(2000), "EX", "1000");
  // The next entry is applied after the one that an earlier primary has acknowledged.
  log.propose = async (command) => {
    Object.assign(log, { propose, isReplaying: () => false });
    await propose(encodeEntry(Date.now(), [operation("persist", "session")]));
    return propose(command);
  };
  await run("DEL", "nothing");
  expect(await run("TTL", "session")).toBe("-1");
});
