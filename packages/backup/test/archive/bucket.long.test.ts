import { join } from "node:path";
import { hasS3Server, startS3Server, tempDir, until } from "@coracle/testing";
import { afterAll, beforeAll, expect, test } from "vitest";
import {
  backupNow,
  fetchBackup,
  generateKeyFile,
  listBackups,
  openDestination,
  parseIdentities,
  parseRecipients,
  startAgent,
  verifyBackups,
} from "../../src/archive.ts";
import { collect } from "../../src/prefetch.ts";
import { readRebuilt, ToyStore, valuesOf } from "./toy.ts";

const dir = tempDir(beforeAll, afterAll);
const WAIT_MS = 60_000;

test.skipIf(!hasS3Server)(
  "the archive in a real bucket has every write after each of its faults",
  { timeout: 240_000 },
  async () => {
    await using s3 = await startS3Server();
    const url = await s3.createBucket("archive");
    using impatient = await openDestination(url, { env: s3.env, timeoutMs: 1500 });
    using destination = await openDestination(url, { env: s3.env });
    const key = await generateKeyFile();
    const options = {
      destination,
      recipients: await parseRecipients(key, "the key"),
      identities: parseIdentities(key, "the key"),
    };
    const store = new ToyStore(Date.now, 2);
    const state = () => ({ 0: valuesOf(store.shard(0).log), 1: valuesOf(store.shard(1).log) });
    const restore = async (toTimeMs?: number) => {
      const folder = join(dir, `${toTimeMs}`);
      await fetchBackup(store.system, { ...options, folder, toTimeMs });
      return readRebuilt(folder);
    };

    await using agent = await startAgent(store.system, { ...options, destination: impatient });
    await agent.flush();
    const moments = new Map<number, unknown>();
    for (const [fault, code] of [
      ["down", "unavailable"],
      ["hang", "unavailable"],
      ["full", "full"],
      ["denied", "denied"],
    ] as const) {
      s3.setFault(fault);
      for (const shard of [0, 1]) store.write(fault, shard);
      await until(() => agent.status().lastError?.code === code, `the error ${code}`, WAIT_MS);

      moments.set(Date.now(), state());
      s3.setFault("none");
      await agent.flush();
    }
    await agent.stop();

    await using patient = await startAgent(store.system, options);
    await patient.flush();
    s3.setFault("slow");
    store.write("slow");
    await patient.flush();
    expect(patient.status().failures).toBe(0);
    s3.setFault("none");
    await backupNow(store.system, options);
    await patient.stop();

    s3.setFault("paged");
    for (const [timeMs, expected] of moments) expect(await restore(timeMs)).toEqual(expected);
    const { checks } = await verifyBackups(store.system, options);
    expect(checks.map(({ outcome }) => outcome)).toEqual(Array(5).fill("passed"));

    await using next = await startAgent(store.system, { ...options, retentionMs: 1000 });
    const isPruned = async () => (await collect(destination.list("toy/first/bases/"))).length === 2;
    store.write("last");
    await until(isPruned, "the first base backups to expire", WAIT_MS);
    await next.flush();
    await next.stop();
    expect((await listBackups("toy", options)).stores).toMatchObject([{ gaps: [], ranges: [{}] }]);
    expect(await restore()).toEqual(state());
  },
);
