/** Scheduled backups for a system without a log: the agent takes the same backup as `coracle backup`, and uploads it. */
import assert from "node:assert/strict";
import { createReadStream } from "node:fs";
import { mkdtemp, readdir, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { defined } from "@coracle/base";
import { createClient, INSTALLATION_VARIABLE, loadConnection } from "@coracle/kube";
import type { Chunks } from "./destination/types.ts";
import { BackupError } from "./errors.ts";
import type { BackupContext, SaveOptions } from "./module.ts";
import { pipeThrough } from "./pods/in-cluster.ts";
import type { BackupSource, BackupSystem, BaseFacts, BaseTools, RecoveryContext, ShardHistory } from "./source.ts";

export interface FolderBackups extends Pick<BackupSystem, "name" | "hasPrivateKeys"> {
  /** The folder must have no subfolders. */
  save(context: BackupContext, options: SaveOptions): Promise<{ readonly folder: string }>;
  /** The `store` of `BackupSource.describe`. It is asked about once a minute, and after each backup. */
  identify(context: BackupContext): Promise<string>;
  /**
   * Makes the checks of a restore. A new backup comes with the store's `previous` one: if `identify` can't tell that the
   * data was lost and has begun anew, this must reject with a `DivergedError`. The agent notices a lower height by itself.
   * `epoch` is recorded in the backup's position. Default: 0.
   */
  check(folder: string, log: (line: string) => void, previous?: BaseFacts): Promise<CheckedFolder>;
}

export interface CheckedFolder extends Pick<BaseFacts, "digest" | "summary" | "holds" | "anchor"> {
  readonly epoch?: number;
  readonly height: number;
}

/** One attempt at a backup. The context's log and the output of its commands count as progress. */
export interface Attempt {
  readonly context: BackupContext;
  /** A scratch folder. */
  readonly parent: string;
  readonly previous: BaseFacts | undefined;
  readonly tools: BaseTools | undefined;
  readonly signal: AbortSignal;
  /** Call this between copying and checking. It rejects if the members have become another store. */
  confirm(): Promise<void>;
}

interface PodBackups extends Omit<FolderBackups, "save"> {
  take(attempt: Attempt): Promise<{ readonly folder: string; readonly facts: BaseFacts }>;
  read(history: ShardHistory, name: string): Chunks;
}

const IDENTIFY_EVERY_MS = 60_000;

export const folderBackupSystem = (backups: FolderBackups): BackupSystem =>
  podBackupSystem({
    name: backups.name,
    hasPrivateKeys: backups.hasPrivateKeys,
    identify: (context) => backups.identify(context),
    check: (folder, log) => backups.check(folder, log),
    read: (history, name) => history.read(name),
    async take({ context, parent, previous, confirm }) {
      const { folder } = await backups.save(context, { parent, withKeys: true });
      const timeMs = Date.now();
      await confirm();
      return { folder, facts: factsOf(await backups.check(folder, context.log, previous), timeMs) };
    },
  });

export function factsOf(
  { epoch = 0, height, digest, summary, holds, anchor }: CheckedFolder,
  timeMs: number,
): BaseFacts {
  return { position: { epoch, index: height }, timeMs, digest, summary, ...defined({ holds, anchor }) };
}

/** A system whose backups are folders, which the agent fills by running commands in the members' pods. */
export function podBackupSystem(backups: PodBackups): BackupSystem {
  const download = async ({ log, signal }: RecoveryContext, history: ShardHistory, folder: string) => {
    for (const name of history.base.files) {
      log(`downloading ${name}`);
      await writeFile(join(folder, name), backups.read(history, name), { flag: "wx", mode: 0o600, signal });
    }
    return backups.check(folder, log);
  };
  return {
    name: backups.name,
    hasPrivateKeys: backups.hasPrivateKeys,
    connect: (context) => connect(backups, context),
    async rebuild(context, [history], { folder }) {
      assert(history, "a system without shards has one history");
      return (await download(context, history, folder)).summary;
    },
    digest: (context, history) =>
      inScratch(context, async (folder) => (await download(context, history, folder)).digest),
  };
}

async function connect(backups: PodBackups, recovery: RecoveryContext): Promise<BackupSource> {
  const connection = await loadConnection();
  const kube = createClient(connection, { userAgent: `${backups.name}-backup-agent` });
  const access = { kube, namespace: connection.namespace, installation: process.env[INSTALLATION_VARIABLE] };
  const contextWith = (signal: AbortSignal, onProgress?: () => void): BackupContext => {
    const log = (line: string): void => {
      onProgress?.();
      recovery.log(line);
    };
    return { ...access, pipe: pipeThrough(connection, signal, onProgress), log, say: log }; // Former name
  };
  let store = "";
  let identifiedAt = Number.NEGATIVE_INFINITY;
  const identify = async (signal: AbortSignal): Promise<void> => {
    store = await backups.identify(contextWith(signal));
    identifiedAt = performance.now();
  };
  return {
    async describe(signal) {
      if (performance.now() - identifiedAt > IDENTIFY_EVERY_MS) await identify(signal);
      return { store, shards: [0] };
    },
    takeBase: (_shard, write, signal, previous, tools) =>
      inScratch(recovery, async (parent) => {
        const described = store;
        const confirm = async () => {
          await identify(signal);
          if (store !== described) throw new BackupError("unavailable", `${backups.name} has another chain by now.`);
        };
        const context = contextWith(signal, tools?.onProgress);
        const { folder, facts } = await backups.take({ context, parent, previous, tools, signal, confirm });
        for (const name of (await readdir(folder)).sort()) await write(name, contentOf(join(folder, name)));
        return facts;
      }),
    [Symbol.asyncDispose]: async () => kube.close(),
  };
}

/** Opens the file only once somebody reads. */
async function* contentOf(path: string): AsyncIterable<Uint8Array> {
  yield* createReadStream(path);
}

async function inScratch<T>({ scratch }: RecoveryContext, work: (folder: string) => Promise<T>): Promise<T> {
  const folder = await mkdtemp(join(scratch, "backup-"));
  return work(folder).finally(() => rm(folder, { recursive: true, force: true }));
}
