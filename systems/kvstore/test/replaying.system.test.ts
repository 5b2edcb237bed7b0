import { expect, it } from "vitest";
import { callOnce, formatReply } from "../src/client/client.ts";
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
