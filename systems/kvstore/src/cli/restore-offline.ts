/**
 * Restores a backup into a folder without a running server. It starts a temporary server on the folder and restores
 * into that.
 */
import { readdir, rm } from "node:fs/promises";
import { join } from "node:path";
import { loadConfig, silentLogger } from "@coracle/pod";
import { type RestoreOptions, restore } from "../backup/restore.ts";
import type { RestoreResult } from "../backup/restore-report.ts";
import { KvStoreError, messageOf, systemCode } from "../errors.ts";
import { createLocalElection } from "../node/local-election.ts";
import { startReplica } from "../node/replica.ts";
import { SETTINGS } from "../node/settings.ts";
import { STANDALONE_ID } from "../node/standalone.ts";

const HOST = "127.0.0.1";
const TIMEOUT_MS = 60_000;
/** A new ext4 volume has this folder. */
const LOST_AND_FOUND = "lost+found";

export interface OfflineOptions extends Omit<RestoreOptions, "target" | "replace"> {
  /** Must be empty or not exist yet. */
  readonly dataDir: string;
}

/** For a server without Kubernetes. Leaves the folder empty when it rejects, and after a dry run. */
export async function restoreOffline(options: OfflineOptions): Promise<RestoreResult> {
  const { dataDir } = options;
  const names = await readdir(dataDir).catch((cause: unknown) => {
    if (systemCode(cause) === "ENOENT") return undefined;
    const message = `${dataDir} can't be used as a folder: ${messageOf(cause)}. Nothing was changed; choose another folder.`;
    throw new KvStoreError("bad-config", message, { cause });
  });
  if (names?.some((name) => name !== LOST_AND_FOUND))
    throw new KvStoreError("bad-config", `${dataDir} is not empty. Nothing was changed; choose another folder.`);
  const undo = async (): Promise<void> => {
    // A folder that was there may be a mount point.
    const createdPaths = names
      ? (await readdir(dataDir)).filter((name) => name !== LOST_AND_FOUND).map((name) => join(dataDir, name))
      : [dataDir];
    for (const path of createdPaths) await rm(path, { recursive: true, force: true });
  };
  const result = await restoreInto(options).catch((error: unknown) => undo().then(() => Promise.reject(error)));
  if (options.isDryRun) await undo();
  return result;
}

async function restoreInto({ dataDir, ...source }: OfflineOptions): Promise<RestoreResult> {
  const argv = ["--data-dir", dataDir, "--port", "0", "--replication-port", "0"];
  const election = createLocalElection(STANDALONE_ID);
  const replica = await startReplica({
    id: STANDALONE_ID,
    settings: loadConfig(SETTINGS, { argv, env: {} }),
    host: HOST,
    arbiter: election,
    peers: { peers: () => [], subscribe: () => () => undefined },
    logger: silentLogger,
    clientAddress: () => undefined,
  });
  try {
    await election.start((record) => replica.log.candidacy(record));
    const target = { host: HOST, port: replica.server.port, timeoutMs: TIMEOUT_MS };
    return await restore({ ...source, target, replace: false });
  } finally {
    await election.stop();
    await replica.stop();
  }
}
