/**
 * A member's copy of its shard in a standby. It is a store without a server or a log, so only the source's entries change
 * it: nothing expires, and nothing is evicted.
 *
 * @format kvstore: `install-standby/`
 * A numbered folder contains a standby's data. `standby.json` records which of the source store's histories the standby
 * follows.
 * @since 0.4.0: older releases ignore the folder, and serve clients an empty store. Don't downgrade a standby.
 */
import { createHash } from "node:crypto";
import { existsSync } from "node:fs";
import { readFile, rm } from "node:fs/promises";
import { join } from "node:path";
import { BackupError } from "@coracle/backup";
import type { LogEntry } from "@coracle/backup/archive";
import type { InstallJob, ShardFacts, StagedCopy, StandbyCopies, StandbyCopy } from "@coracle/backup/member";
import { replaceFile } from "@coracle/base/files";
import { dataFileIn } from "@coracle/base/lmdb";
import { ReaderError } from "@coracle/base/readers";
import type { Position } from "@coracle/lease-log";
import { isOfNewerVersion, messageOf, systemCode } from "../../errors.ts";
import { markSplitStrings } from "../../store/format-mark.ts";
import { usedBytesOf } from "../../store/lmdb/pages.ts";
import { metadataNames } from "../../store/metadata.ts";
import { configIn, readSetting } from "../../store/settings.ts";
import { openStore, type Store } from "../../store/store.ts";
import { createDiskGuard, type DiskGuard } from "../../store/writer/disk-guard.ts";
import { BASE_FILE, PAGES_FILE } from "../content.ts";
import { applyInSlices, detach, receiveBase, scrubAndDigest, WRITE_DELAY_MS } from "../copy-steps.ts";
import { copiesIn, findObstacle, needsRecords, type StandbyFacts } from "./review.ts";
import { settingNotes } from "./settings.ts";
import { mustWait, settle, settledRecord } from "./settle.ts";

const SEAL_FILE = "seal.json";

/** What the copy was when its sealing began. */
interface Seal {
  readonly position: Position;
  readonly details: StandbyFacts;
}

export interface StandbyOptions {
  readonly shard: number;
  /** In the copy's folder. */
  readonly stateFolder: string;
  /** A copy leaves half of this free, for its promotion. */
  readonly reserveBytes: number;
  /** The CONFIG values that the member's environment sets. */
  readonly ownConfig?: Readonly<Record<string, string>>;
}

export const loadCopy = (
  { stateFolder }: StandbyOptions,
  ...[context, history]: Parameters<StandbyCopies["load"]>
): Promise<void> =>
  translating(async () => {
    const { files, position } = history.base;
    if (position.index > 0 && !files.includes(PAGES_FILE) && !files.includes(BASE_FILE)) throw newerRelease();
    const dir = join(context.dir, stateFolder);
    await receiveBase(dir, history);
    const store = await openStore({ dir });
    await store.flush().finally(() => store.close());
  });

export const openCopy = (options: StandbyOptions, folder: string): Promise<StandbyCopy> =>
  translating(async () => {
    const [dir, sealFile] = [join(folder, options.stateFolder), join(folder, SEAL_FILE)];
    if (!existsSync(dataFileIn(dir))) throw new BackupError("damaged", `${dataFileIn(dir)} is missing.`);
    const seal = existsSync(sealFile) ? (JSON.parse(await readFile(sealFile, "utf8")) as Seal) : undefined;
    const disk = createDiskGuard(dir, options.reserveBytes, () => ({ ...store.use, logBytes: 0 }));
    const store: Store = await openStore({ dir, disk, writeDelayMs: WRITE_DELAY_MS });
    const isSealed = seal !== undefined && store.applied().index !== seal.position.index;
    // The sealing had changed nothing yet, so the copy may go on.
    if (!isSealed) await rm(sealFile, { force: true });
    return new ShardCopy({ ...options, store, disk, sealFile }, isSealed ? seal : undefined);
  });

interface Parts extends StandbyOptions {
  readonly store: Store;
  readonly disk: DiskGuard;
  readonly sealFile: string;
}

class ShardCopy implements StandbyCopy {
  readonly #parts: Parts;
  #seal: Seal | undefined;

  constructor(parts: Parts, seal: Seal | undefined) {
    this.#parts = parts;
    this.#seal = seal;
  }

  get position(): Position {
    return this.#seal?.position ?? this.#parts.store.applied();
  }

  get details(): StandbyFacts {
    return this.#seal?.details ?? factsOf(this.#parts);
  }

  apply(entries: readonly LogEntry[], shards: readonly ShardFacts[]): Promise<void> {
    const { shard, store, disk } = this.#parts;
    const others = copiesIn(shards);
    const mayGoOn = (): boolean =>
      store.isRestoring || !mustWait({ shard, record: store.ownership.record, timeMs: store.timeMs }, others);
    return translating(async () => {
      if (entries.length === 0) return;
      if (this.#seal)
        throw new BackupError("damaged", "The copy was sealed for a promotion, and can't follow any more.");
      await disk.check();
      if (disk.refusal(true) !== undefined) throw fullDisk();
      await applyInSlices(store, entries, mayGoOn);
    });
  }

  flush(): Promise<void> {
    return translating(() => this.#parts.store.flush());
  }

  scrub(signal: AbortSignal, onBegun: () => void): Promise<string> {
    const { store } = this.#parts;
    return translating(async () => {
      const record = hashOf(this.details.record);
      return `${(await scrubAndDigest(store, { signal, onBegun })).digest}:${record}`;
    });
  }

  seal(job: InstallJob, shards: readonly ShardFacts[]): Promise<StagedCopy> {
    const { store } = this.#parts;
    return translating(async () => {
      if (!this.#seal) await this.#detach(job, shards);
      await store.flush();
      const [position, { size, expiring }] = [store.applied(), store.written];
      const digest = [position.epoch, position.index, size, expiring, hashOf(store.ownership.record)].join(":");
      const sizeBytes = usedBytesOf(store.use);
      await store.close();
      return { digest, sizeBytes, details: { position } };
    });
  }

  close(): Promise<void> {
    return this.#parts.store.close();
  }

  async #detach(job: InstallJob, shards: readonly ShardFacts[]): Promise<void> {
    const { shard, store, sealFile } = this.#parts;
    await store.flush();
    const seal = { position: this.position, details: this.details };
    const copies = copiesIn(shards);
    const own = copies.find((copy) => copy.shard === shard);
    const isCurrent = own && !seal.details.isPartial && hashOf(own.record) === hashOf(seal.details.record);
    const obstacle = isCurrent ? findObstacle(copies, true) : `what the agent knows of shard ${shard} is out of date`;
    if (!own || obstacle) throw new BackupError("refused", `The copy was not sealed: ${obstacle}.`);
    await replaceFile(sealFile, JSON.stringify(seal));
    this.#seal = seal;
    if (needsRecords(copies)) {
      const { ownership } = store;
      // As when a store joins its shards: earlier versions would not find the keys.
      if (ownership.isSwapped) markSplitStrings(ownership.space.parts);
      ownership.write(settledRecord(own, settle(copies), { storeId: job.store, incarnation: job.id }));
    }
    detach(store, job);
  }
}

function factsOf({ store, disk, ownConfig: own = {} }: Parts): StandbyFacts {
  const { timeMs, isImporting, ownership } = store;
  if (store.isRestoring) return { record: undefined, timeMs, keys: 0, isPartial: true };
  const keys = store.count().size;
  const usesDatabases = ownership.space.hasDatabases && keys > store.count(0).size;
  const { parts } = ownership.space;
  const stored = metadataNames(parts, "config").map(
    (name) => [name, configIn(readSetting(parts, { kind: "config", name })) ?? ""] as const,
  );
  const notes = settingNotes({ stored: new Map(stored), own, volumeBytes: disk.room.volumeBytes });
  return { record: ownership.record, timeMs, keys, usesDatabases, isImporting, notes };
}

const hashOf = (value: unknown): string =>
  createHash("sha256")
    .update(JSON.stringify(value ?? null))
    .digest("hex")
    .slice(0, 16);

const newerRelease = (cause?: unknown): BackupError =>
  new BackupError(
    "refused",
    "The source runs a later release of kvstore, and has archived data that this one can't read. None of that was applied: upgrade the standby first.",
    { cause },
  );

const fullDisk = (cause?: unknown): BackupError =>
  new BackupError("full", "The disk is full. The copy is intact, and goes on once the volume is enlarged.", { cause });

/** Gives a failure the code that tells the agent what to do with the copy. */
async function translating<T>(work: () => Promise<T>): Promise<T> {
  try {
    return await work();
  } catch (cause) {
    if (cause instanceof BackupError) throw cause;
    if (isOfNewerVersion(cause)) throw newerRelease(cause);
    // A scrub has held its view of the data for too long. The copy is not at fault.
    if (cause instanceof ReaderError) throw new BackupError("unavailable", cause.message, { cause });
    const code = systemCode(cause);
    if (code === "disk-full" || code === "ENOSPC") throw fullDisk(cause);
    if (code === "damaged" || code === "bad-snapshot") throw new BackupError("damaged", messageOf(cause), { cause });
    throw cause;
  }
}
