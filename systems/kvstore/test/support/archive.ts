/** The real backup agent, with a folder as its destination, for members in this process. */
import { createReadStream } from "node:fs";
import { mkdtemp, readdir, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { backupNow, fetchBackup, listBackups, openDestination, startAgent } from "@coracle/backup/archive";
import { until } from "@coracle/testing";
import { backupSystemAt } from "../../src/archive/system.ts";
import { keysIn } from "../../src/backup/snapshot-keys.ts";
import { isCollection, valueIn } from "../../src/store/encoding/value.ts";
import { SECRET, type ShardedStore } from "./shards.ts";

export function systemOf({ groups }: Pick<ShardedStore, "groups">, login = {}) {
  let port = 0;
  return backupSystemAt(
    () => {
      port = groups.flatMap(({ members }) => members)[0]?.replica.server.port ?? port;
      return { host: "127.0.0.1", port, ...login };
    },
    () => [SECRET],
  );
}

/** A time after all that was acknowledged so far, and before all that is sent from now on. */
export async function moment(): Promise<number> {
  // A member without peers rounds its time.
  const timeMs = Date.now() + 2;
  await until(() => Date.now() > timeMs + 2, "a later time");
  return timeMs;
}

export async function startArchive(store: ShardedStore) {
  const scratch = await mkdtemp(join(tmpdir(), "kvstore-archive-"));
  const destination = await openDestination(pathToFileURL(await mkdtemp(join(scratch, "bucket-"))).href);
  const [system, options] = [systemOf(store), { destination, scratch }];
  const start = () => startAgent(system, { ...options, intervalMs: 100 });
  let agent = await start();
  await agent.flush();
  return {
    system,
    options,
    flush: () => agent.flush(),
    stopAgent: () => agent.stop(),
    status: () => agent.status(),
    takeBase: () => backupNow(system, options),
    stores: async () => (await listBackups("kvstore", options)).stores,
    async withoutAgent(work: () => Promise<unknown>) {
      await agent.stop();
      await work();
      agent = await start();
    },
    /** The strings at that time, as `key=value` in the backup's order. */
    async stringsAt(toTimeMs?: number): Promise<string[]> {
      const folder = await mkdtemp(join(scratch, "fetched-"));
      await fetchBackup(system, { ...options, folder, toTimeMs });
      return stringsIn(folder);
    },
    async [Symbol.asyncDispose]() {
      await agent.stop();
      await rm(scratch, { recursive: true });
    },
  };
}

export async function stringsIn(folder: string): Promise<string[]> {
  const strings: string[] = [];
  for await (const part of keysIn(createReadStream(join(folder, ...(await readdir(folder))))))
    for (const { key, stored } of "rows" in part ? part.rows : [])
      if (!isCollection(stored)) strings.push(`${key}=${valueIn(stored)}`);
  return strings;
}
