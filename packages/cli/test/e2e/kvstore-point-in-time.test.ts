/**
 * Clients append to lists while the bucket fails, primaries and the agent are killed, and slots move. Then the cluster is
 * deleted, and a new one is restored to random moments. Each must be what the clients had been told by then.
 */
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import type { BackupListing } from "@coracle/backup/archive";
import { eventually, hasS3Server, program, type S3Server, startS3Server, testSeed, until } from "@coracle/testing";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { callOnce, readStatus } from "../../../../systems/kvstore/dist/index.js";
import { seededRandom } from "../../../../systems/kvstore/test/support/seeded-random.ts";
import type { Summary } from "../../src/status/summary.ts";
import { forgetfulDns, type Installation, install } from "./installation.ts";

/** One for each client, all over the slots. */
const KEYS = ["a", "b", "c", "d"];
const PACE_MS = 20;
/** Clocks count whole milliseconds. */
const ROUNDING_MS = 1;

interface Write {
  readonly key: string;
  readonly value: string;
  readonly sentAtMs: number;
  acknowledgedAtMs?: number;
  error?: string;
}

let [coracle, s3] = [] as unknown as [Installation, S3Server];
let [url, keyFile] = ["", ""];
const writes: Write[] = [];
let clients: Promise<unknown> | undefined;
let isWriting = true;

const status = async (): Promise<Summary> => JSON.parse(await coracle.ok("coracle status kvstore --json"));
const findService = async () => {
  const [{ host, port }] = (await status()).addresses;
  return { host, port, timeoutMs: 10_000 };
};
let service: Awaited<ReturnType<typeof findService>>;

async function keepWriting(key: string): Promise<void> {
  while (isWriting) {
    const write: Write = { key, value: String(writes.length), sentAtMs: Date.now() };
    writes.push(write);
    await callOnce(service, "RPUSH", key, write.value).then(
      () => Object.assign(write, { acknowledgedAtMs: Date.now() }),
      ({ message }) => Object.assign(write, { error: message }),
    );
    await delay(PACE_MS);
  }
}

/** Waits until each client has had so many more writes acknowledged. */
function moreWrites(count: number): Promise<void> {
  const from = writes.length;
  const done = (key: string) => writes.slice(from).filter((write) => write.key === key && write.acknowledgedAtMs);
  return until(() => KEYS.every((key) => done(key).length >= count), "more writes", 120_000);
}

const archived = (nowMs = Date.now()) =>
  eventually(status, ({ backups }) => Date.parse(backups.restorableAt) > nowMs, 120_000);

/** In the middle of an upload. */
async function killAgent(): Promise<void> {
  s3.setFault("hang");
  await moreWrites(50);
  await coracle.ok("kubectl -n kvstore delete pod -l app=kvstore-backup-agent --force --grace-period=0");
  s3.setFault("none");
}

async function killPrimary(): Promise<void> {
  const { id, pid } = await eventually(
    () => readStatus(service),
    ({ role, inSync }) => role === "primary" && inSync.length > 1,
  );
  // The kill may end the exec too.
  await coracle.sh(`kubectl -n kvstore exec ${id} -c kvstore -- kill -9 ${pid}`);
  await eventually(status, ({ pods }) => pods.some(({ name, restarts }) => name === id && restarts > 0));
  await moreWrites(50);
}

async function expectMoment(timeMs: number): Promise<void> {
  for (const key of KEYS) {
    const found = ((await callOnce(service, "LRANGE", key, "0", "-1")) as Buffer[]).map(String);
    const present = new Set(found);
    const expected = writes.filter(
      ({ value, sentAtMs, acknowledgedAtMs = Infinity, ...write }) =>
        write.key === key &&
        (acknowledgedAtMs + ROUNDING_MS <= timeMs || (sentAtMs - ROUNDING_MS <= timeMs && present.has(value))),
    );
    expect(found, `${key} at ${new Date(timeMs).toISOString()}`).toEqual(expected.map(({ value }) => value));
  }
}

describe.runIf(hasS3Server && program("kubectl"))("kvstore with an S3 bucket", () => {
  beforeAll(async () => {
    s3 = await startS3Server();
    [url, coracle] = await Promise.all([s3.createBucket("backups"), install(forgetfulDns, s3.env)]);
    keyFile = join(coracle.home, "backup.key");
    await coracle.ok(`coracle up kvstore --backup-to '${url}' --backup-key ${keyFile}`);
    service = await findService();
    await eventually(
      () => readStatus(service),
      ({ id }) => id === "kvstore-0",
    );
    clients = Promise.all(KEYS.map(keepWriting));
  });

  afterAll(async () => {
    isWriting = false;
    await clients;
    await coracle?.remove();
    await s3?.stop();
  });

  it("refuses no write while the bucket is faulty, and catches up afterwards", async () => {
    await moreWrites(1);
    const from = writes.length;
    for (const fault of ["slow", "full", "denied", "hang", "down"] as const) {
      s3.setFault(fault);
      await moreWrites(60);
    }
    s3.setFault("none");
    await archived();
    expect(writes.slice(from).filter(({ error }) => error)).toEqual([]);
  });

  it("restores five random moments and the last one after kills, resharding and the loss of the cluster", async () => {
    await killPrimary();
    await killAgent();
    await coracle.ok("coracle scale kvstore --shards 2 --members 2");
    await killPrimary();
    await coracle.ok("coracle scale kvstore --shards 1");
    await archived();
    await moreWrites(50);
    // A disaster gives the agent no time for a last upload.
    s3.setFault("down");
    const lostAtMs = Date.now();
    isWriting = false;
    await clients;
    await coracle.ok("coracle cluster delete --yes");
    s3.setFault("paged");

    await coracle.ok("coracle up kvstore");
    service = await findService();
    const { stores }: BackupListing = JSON.parse(await coracle.ok(`coracle backups kvstore --from '${url}' --json`));
    expect(stores).toMatchObject([{ gaps: [] }]);
    const [{ restorableAtMs, ranges }] = stores;
    console.log(`The last ${(lostAtMs - restorableAtMs) / 1000} s were missing.`);
    const restore = `coracle restore kvstore --from '${url}' --backup-key ${keyFile} --yes`;
    await coracle.ok(restore, { cwd: coracle.home });
    await expectMoment(restorableAtMs);

    s3.setFault("none");
    const random = seededRandom(testSeed);
    const fifthMs = Math.floor((restorableAtMs - writes[0].sentAtMs) / 5);
    const moments = [3, 0, 4, 1, 2].map((fifth) => writes[0].sentAtMs + fifth * fifthMs + random(fifthMs));
    // The list promises nothing for the seconds in which a shard's pods end.
    const unlisted = ranges.slice(0, -1).map(({ toMs }) => toMs + 1);
    for (const timeMs of [...moments, ...unlisted]) {
      await coracle.ok(`${restore} --to-time ${new Date(timeMs).toISOString()}`, { cwd: coracle.home });
      await expectMoment(timeMs);
    }
  });
});
