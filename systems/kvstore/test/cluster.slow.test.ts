/** What clients see while slots move and primaries change. */
import { until } from "@coracle/testing";
import { Cluster } from "ioredis";
import { expect, it, vi } from "vitest";
import { backup } from "../src/backup/backup.ts";
import { switchover } from "../src/cli/switchover.ts";
import { send, wordsOf } from "./support/conversation.ts";
import { tempDir } from "./support/fixtures.ts";
import type { Member } from "./support/group.ts";
import { ShardedStore } from "./support/shards.ts";
import { TestConnection } from "./support/test-connection.ts";

const HOST = "127.0.0.1";
const TIMEOUT_MS = 240_000;

const portOf = ({ replica }: Member): number => replica.server.port;
const run = (member: Member, ...lines: string[]): Promise<string[]> => send(portOf(member), ...lines.map(wordsOf));

it("ioredis counts every write once while the store grows and shrinks", { timeout: TIMEOUT_MS }, async () => {
  await using sharded = await ShardedStore.create({ shards: 3, wanted: 1 });
  await sharded.balanced();
  const client = new Cluster([{ host: HOST, port: portOf(await sharded.primary(0)) }], { maxRedirections: 1000 });
  const writes: readonly ((key: string) => Promise<unknown>)[] = [
    (key) => client.incr(key),
    async (key) => (await client.multi().incr(key).hincrby(`{${key}}h`, "n", 1).exec())?.[0]?.[1],
    (key) => client.eval("redis.call('rpush', KEYS[2], 'x') return redis.call('incr', KEYS[1])", 2, key, `{${key}}l`),
  ];
  let isDone = false;
  const count = async (_: unknown, n: number): Promise<number> => {
    let sent = 0;
    while (!isDone) expect(await writes[n % writes.length]?.(`key${n}`)).toBe(++sent);
    return sent;
  };
  const resize = async (): Promise<void> => {
    for (const wanted of [3, 2]) {
      sharded.want(wanted);
      await sharded.balanced();
    }
    isDone = true;
  };
  try {
    await client.ping();
    const [counts] = await Promise.all([Promise.all(Array.from({ length: 24 }, count)), resize()]);
    expect(await Promise.all(counts.map((_, n) => client.get(`key${n}`)))).toEqual(counts.map(String));
  } finally {
    isDone = true;
    client.disconnect();
  }
});

it("clients that block, watch, track or subscribe learn that their slot has moved", {
  timeout: TIMEOUT_MS,
}, async () => {
  await using sharded = await ShardedStore.create({ shards: 2, wanted: 1 });
  await sharded.balanced();
  const [source, target] = [await sharded.primary(0), await sharded.primary(1)];
  using listener = await TestConnection.open(portOf(source));
  using watcher = await TestConnection.open(portOf(source));
  await listener.sendLine("ssubscribe a");
  await listener.sendLine("ssubscribe b");
  for (const line of ["hello 3", "client tracking on", "get a", "watch a"]) await watcher.sendLine(line);
  const [leaving, staying] = [run(source, "blpop a 0"), run(source, "blpop b 0")];
  await until(async () => (await run(source, "info clients"))[0]?.includes("blocked_clients:2"));
  sharded.want(2);
  await sharded.balanced();
  expect(await leaving).toEqual([`-MOVED 15495 ${HOST}:${portOf(target)}`]);
  await run(source, "rpush b x");
  expect(await staying).toEqual(["*2 [$1 b, $1 x]"]);
  expect((await listener.sendLine("ping"))[0]).toBe("*3 [$12 sunsubscribe, $1 a, :1]");
  for (const line of ["multi", "set b 1"]) watcher.send(line);
  expect(await watcher.sendLine("exec")).toEqual([">2 [$10 invalidate, _]", "+OK", "+QUEUED", "_"]);
});

it("a replica redirects by slot, reads after READONLY, is backed up, and can be made the primary", {
  timeout: TIMEOUT_MS,
}, async () => {
  await using sharded = await ShardedStore.create({
    shards: 2,
    members: 2,
    wanted: 2,
    // Only the switchover may change the roles, even if this process stalls.
    argv: ["--max-staleness-ms", "600000", "--fast-failover=false"],
  });
  await sharded.balanced();
  const [other, primary] = [await sharded.primary(0), await sharded.primary(1)];
  const replica = sharded.groups[1]?.members.find((member) => member !== primary) as Member;
  const toPrimary = (slot: number): string => `-MOVED ${slot} ${HOST}:${portOf(primary)}`;
  await run(primary, "set a 1");
  await until(async () => (await run(replica, "readonly", "get a"))[1] === "$1 1");
  expect(await run(replica, "get a", "flushall", "readonly", "set a 2", "get b", "readwrite", "get a")).toEqual([
    ...[toPrimary(15495), toPrimary(8192), "+OK", toPrimary(15495)],
    ...[`-MOVED 3300 ${HOST}:${portOf(other)}`, "+OK", toPrimary(15495)],
  ]);

  const target = { host: HOST, port: portOf(other), timeoutMs: 30_000 };
  const copied = vi.spyOn(replica.replica.store, "backup");
  const { keys } = await backup({ target, dir: tempDir(), keep: 1, fromReplica: true });
  expect([keys, copied.mock.calls.length > 0]).toEqual([1, true]);

  using listener = await TestConnection.open(portOf(replica));
  for (const line of ["subscribe news", "ssubscribe a"]) await listener.sendLine(line);
  await Promise.all([run(other, "publish news x"), run(primary, "spublish a y")]);
  const heard: string[] = [];
  await until(
    async () => heard.push(...(await listener.sendLine("ping")).filter((frame) => frame.includes("message"))) > 1,
  );
  expect(heard.sort()).toEqual(["*3 [$7 message, $4 news, $1 x]", "*3 [$8 smessage, $1 a, $1 y]"]);

  const result = await switchover(target, replica.id);
  expect(result).toMatchObject({ from: primary.id, to: replica.id });
  expect(await run(other, "get a")).toEqual([`-MOVED 15495 ${HOST}:${portOf(replica)}`]);
});
