/** A queue and a counter leave a managed Valkey, through faults. bench/kvstore-cutover.ts does this with BullMQ. */
import { eventually, until } from "@coracle/testing";
import { expect, it, vi } from "vitest";
import { switchover } from "../src/cli/switchover.ts";
import { cutover } from "../src/migration/cutover/cutover.ts";
import { readMigrationStatus } from "../src/migration/status.ts";
import { openRedis } from "../src/redis/connection.ts";
import { Following } from "./support/following.ts";
import { plain } from "./support/importing.ts";
import { MANAGED, PATIENT, reachFollowing, startSource, VALKEY } from "./support/migration-source.ts";
import { IDS, SupervisedGroup, targetOf } from "./support/supervised-group.ts";

/** As in BullMQ, one script changes a counter, a hash, lists and a stream. */
const JOB = `local id = redis.call('incr', 'counter')
  redis.call('hset', 'job:' .. id, 'n', id)
  redis.call('lpush', 'waiting', id)
  if id % 2 == 0 then redis.call('del', 'job:' .. redis.call('lmove', 'waiting', 'done', 'right', 'left')) end
  redis.call('xadd', 'events', '*', 'added', id)
  return id`;

/** That of the manifests. On a busy machine, members that copy and replay can't renew a much shorter one in time. */
const LEASE_MS = 15_000;

// Two changes of the primary take most of a minute on a busy machine.
vi.setConfig({ testTimeout: 300_000 });

it.skipIf(!VALKEY)("nothing is lost or doubled by cut notifications, a killed primary and a switchover", async () => {
  await using redis = await startSource(`${MANAGED} --notify-keyspace-events EA`);
  await using client = await openRedis(redis.source);
  const group = await SupervisedGroup.start([], undefined, LEASE_MS);
  const primary = await group.settled();
  const target = { ...targetOf(group.member(IDS.find((id) => id !== primary) as string)), timeoutMs: 60_000 };
  let jobs = 0;
  /** Adds jobs until the work is done. */
  const underLoad = async (work: Promise<unknown>): Promise<void> => {
    const addJob = async (): Promise<boolean> => {
      jobs = Number(await client.call("EVAL", JOB, "0"));
      return (await Promise.race([work, "running"])) !== "running";
    };
    await Promise.all([work, until(addJob)]);
  };
  const longKey = "k".repeat(2000);
  await redis.run(`set ${longKey} 1`);
  await using following = await Following.begin(redis.source, target);
  await underLoad(reachFollowing(target));
  await client.callAll([["MULTI"], ["CLIENT", "KILL", "TYPE", "pubsub"], ["EVAL", JOB, "0"], ["EXEC"]]);
  await underLoad(
    group
      .member(primary)
      .kill("SIGKILL")
      .then(() => group.settled()),
  );
  // A starved primary may lose its Lease, and then refuses.
  await underLoad(eventually(async () => switchover(targetOf(group.member(await group.settled())), undefined)));
  await underLoad(reachFollowing(target));
  expect((await readMigrationStatus(target)).marked?.count).toBe(1);
  await redis.run(`del ${longKey}`);

  const { keys } = await cutover({ source: redis.source, target, ...PATIENT, areWritersStopped: true });
  const read = async (line: string) => plain(await group.call(...line.split(" ")));
  const ids = Array.from({ length: jobs }, (_, i) => `${jobs - i}`);
  expect([await read("lrange waiting 0 -1"), await read("lrange done 0 -1")].flat()).toEqual(ids);
  expect([await read("get counter"), await read("xlen events"), keys]).toEqual([
    `${jobs}`,
    jobs,
    4 + Math.ceil(jobs / 2),
  ]);
  expect([await following.ended, following.copies.length]).toEqual(["finished", 1]);
});
