/** Cluster clients, users' rights and the router all depend on which arguments of a command are its keys. */
import { expect, it } from "vitest";
import * as calls from "./support/bounded-calls.ts";
import { received, send, wordsOf } from "./support/conversation.ts";
import { redis74, startRedis74 } from "./support/redis-server.ts";
import { startSolo } from "./support/solo-server.ts";

/** Where an argument looks like an option, or a count is wrong. */
const MISLEADING = [
  ...["sort a by store alpha", "sort a get store store b", "sort a store b store c"],
  ...["georadiusbymember a store 1 km", "georadius a 0 0 1 km store store count 1"],
  ...["xread count 1 streams streams b 0 0", "xreadgroup group streams streams streams a >"],
  ...["eval x 0 a", "evalsha x 2 a b c", "fcall_ro f 1 a b", "restore a 0 x", "watch a b", "xinfo groups a"],
];

it.skipIf(!redis74())("COMMAND GETKEYS returns the same keys as Redis for every command", async () => {
  await using redis = await startRedis74();
  await using solo = await startSolo();
  const { REFUSED_READS, WALKING_READS, SMALL_READS, REFUSED_WRITES, SMALL_WRITES } = calls;
  const lines = [REFUSED_READS, WALKING_READS, SMALL_READS, REFUSED_WRITES, SMALL_WRITES, MISLEADING].flat();
  const all = lines.map((line) => ["command", "getkeys", ...wordsOf(line)]);
  const known = await send(redis.port, ...all);
  const commands = all.filter((_, i) => !known[i]?.includes("Invalid command specified"));
  expect(commands.length).toBeGreaterThan(150);
  expect(received(commands, await send(solo.server.port, ...commands))).toEqual(
    received(commands, await send(redis.port, ...commands)),
  );
});
