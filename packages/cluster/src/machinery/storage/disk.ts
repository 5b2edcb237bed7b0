/**
 * Durability of the object store: a write-ahead log of the changes since the last snapshot. Each change is one record
 * and one version, so a record's index in the log and its version differ by a constant. The version of a snapshot
 * therefore tells which records are no longer needed.
 *
 * When disk space is low, a snapshot replaces the log as soon as it fits. Both still work on a disk that others have
 * filled, since both reserve space: the log preallocates it, and the next snapshot overwrites the file `snapshot.new`.
 *
 * All objects stay in memory, since watches and lists need them there anyway. SQLite and LMDB were rejected because
 * each write would cost a commit, while the log shares one among all waiting writers. etcd would be a download.
 */

import { mkdir, stat } from "node:fs/promises";
import { join } from "node:path";
import { type Compactor, type LostTail, openWal, reserveRoomFor, type Wal } from "@coracle/wal";
import { ClusterError } from "../../errors.ts";
import { inBackground } from "../background.ts";
import { StatusError } from "../errors.ts";
import type { StoredObject } from "../types.ts";
import { decodeRecord, encodeRecord, unreadableStateError } from "./codec.ts";
import { DiskSpaceTracker, SMALL_MARGIN_BYTES } from "./disk-space.ts";
import type { Journal, JournalRecord } from "./journal.ts";
import { entryBytes, readSnapshot, type SnapshotEntry, writeSnapshot } from "./snapshot.ts";
import type { Storage } from "./storage.ts";

export interface DiskOptions {
  readonly dir: string;
  /** How many bytes must be logged before a snapshot is worthwhile, however small the state is. */
  readonly snapshotBytes: number;
  readonly pollMs: number;
}

const SEGMENT_BYTES = 8 << 20;
const READ_BYTES = 1 << 20;
/** Space preallocated for the log on a full disk. It is enough for thousands of deletions. */
const LOG_RESERVE_BYTES = 1 << 20;
/** While disk space is low, a log of this size already triggers a snapshot. */
const LOW_SPACE_LOG_BYTES = 256 << 10;
/** Reserved for the next snapshot beyond the current size of the state, which may grow. */
const HEADROOM_BYTES = 2 * LOW_SPACE_LOG_BYTES;
/**
 * The headroom that is reserved even while the log waits for space. It is below the margin at which `hasRoomFor` admits
 * growing changes, which would use up the space of the log.
 */
const MIN_HEADROOM_BYTES = SMALL_MARGIN_BYTES / 2;
/** If the disk is still full after this many polls, waiting changes are refused. */
const MAX_POLLS = 6;
/** The size of the first and the last line of a snapshot. */
const HEAD_BYTES = 200;
/** A snapshot is due when the log is this many times as large as the last one, so snapshots add little I/O. */
const LOG_TO_SNAPSHOT = 2;

export class DiskJournal implements Journal {
  readonly #wal: Wal;
  readonly #space: DiskSpaceTracker;
  readonly #pollTimer: NodeJS.Timeout;
  readonly #path: string;
  readonly #minLogBytes: number;
  #storage: Storage | undefined;
  /** The version of a record minus its index in the log. */
  #versionOffset = 0;
  #loggedBytes = 0;
  #snapshotSize = 0;
  /** The running task that writes a snapshot or reserves room for one. */
  #snapshotTask: Promise<void> | undefined;
  #hasWarned = false;
  #isClosing = false;
  #pollsWhileFull = 0;
  /**
   * The latest rollback of changes that waited for disk space. An append that sees this promise replaced while it waits
   * was rolled back, and is refused.
   */
  #lastRollback: Promise<void> = Promise.resolve();

  private constructor(wal: Wal, space: DiskSpaceTracker, { dir, snapshotBytes, pollMs }: DiskOptions) {
    this.#wal = wal;
    this.#space = space;
    this.#pollTimer = setInterval(() => inBackground(() => this.#pollDiskSpace()), pollMs).unref();
    this.#path = join(dir, "snapshot");
    this.#minLogBytes = snapshotBytes;
  }

  static async open(options: DiskOptions): Promise<DiskJournal> {
    await mkdir(options.dir, { recursive: true, mode: 0o700 });
    const space = new DiskSpaceTracker(options.dir);
    await space.check();
    const onFull = (isFull: boolean): void => {
      space.isFull = isFull;
    };
    const dir = join(options.dir, "log");
    // Retry several times before `MAX_POLLS` is over; otherwise changes could be refused although there is room.
    const retryMs = options.pollMs / 2;
    const sizes = { segmentBytes: SEGMENT_BYTES, reserveBytes: LOG_RESERVE_BYTES };
    const wal = await openWal({ dir, ...sizes, onFull, retryMs, onLostTail: (loss) => refuseLostTail(dir, loss) });
    return new DiskJournal(wal, space, options);
  }

  check(growthBytes: number): void {
    if (this.#space.hasRoomFor(growthBytes)) return;
    // A snapshot frees the room of the log, so a later attempt may succeed.
    if (this.#wal.sizeBytes > LOW_SPACE_LOG_BYTES) this.#startSnapshot();
    throw this.#space.refusal();
  }

  async #pollDiskSpace(): Promise<void> {
    const storage = this.#storage;
    if (!this.#space.isFull) this.#pollsWhileFull = 0;
    // Don't count while a snapshot is being written: it may free room.
    else if (storage && !this.#snapshotTask && ++this.#pollsWhileFull > MAX_POLLS) this.#rollBack(storage);
    // A snapshot that is being written would be counted twice: the space it already takes, and the space it needs.
    if (this.#snapshotTask || !storage) return;
    await this.#space.check().catch(() => {});
    if (this.#snapshotTask || this.#isClosing) return;
    if (this.#space.isLow && this.#wal.sizeBytes > LOW_SPACE_LOG_BYTES) this.#startSnapshot();
    else if (this.#space.isFull || Math.abs(this.#space.surplusBytes - HEADROOM_BYTES) > HEADROOM_BYTES / 2)
      this.#startReserving();
  }

  /**
   * Rolls back the changes that wait for disk space, so that they don't wait forever. A timer calls this at a moment
   * when everything durable has been committed. Changes that were based on a waiting change come after it in the log,
   * so they are removed with it.
   */
  #rollBack(storage: Storage): void {
    this.#pollsWhileFull = 0;
    this.#lastRollback = this.#wal.truncateAfter(storage.version - this.#versionOffset);
    this.#lastRollback.catch(() => {});
    storage.rollBack();
    this.#space.stateBytes = snapshotSizeOf(storage);
  }

  #startReserving(): void {
    // Without a snapshot there is no old file for a later one to overwrite, so write the first one now.
    if (this.#snapshotSize === 0) this.#startSnapshot();
    else this.#setSnapshotTask(this.#reserveRoom());
  }

  async #reserveRoom(): Promise<void> {
    const space = this.#space;
    const reserved = await sizeOfFile(`${this.#path}.new`);
    await space.check();
    space.reservedBytes = reserved;
    // While the log waits for room, reserve only what is needed.
    const wanted = space.stateBytes + (space.isFull ? MIN_HEADROOM_BYTES : HEADROOM_BYTES);
    const possible = reserved + Math.max(0, space.freeBytes - LOW_SPACE_LOG_BYTES);
    const size = Math.min(wanted, possible);
    await space.trackWrite(Math.max(0, size - reserved), async () => {
      if (size === wanted) await this.#reserveMinimum();
      await reserveRoomFor(this.#path, size).catch(() => {});
    });
    space.reservedBytes = await sizeOfFile(`${this.#path}.new`);
  }

  /** Reserves room for the state, then for the minimum headroom. Two steps, since each is all or nothing. */
  async #reserveMinimum(): Promise<void> {
    const reserved = await sizeOfFile(`${this.#path}.new`);
    const { stateBytes } = this.#space;
    for (const size of [stateBytes, stateBytes + MIN_HEADROOM_BYTES])
      if (size > reserved) await reserveRoomFor(this.#path, size).catch(() => {});
  }

  /** Restores the state of the last run into `storage`, and logs its changes from then on. */
  async recover(storage: Storage): Promise<void> {
    await readSnapshot(this.#path, {
      begin: (version) => storage.startAt(version),
      object: (resource, object) => storage.load(resource, object),
    });
    for (let index = this.#wal.firstIndex; index <= this.#wal.lastIndex;) {
      const records = await this.#wal.read(index, READ_BYTES);
      for (const bytes of records) this.#replay(storage, bytes);
      index += records.length;
    }
    this.#versionOffset = storage.version - this.#wal.lastIndex;
    this.#snapshotSize = await sizeOfFile(this.#path);
    this.#space.reservedBytes = await sizeOfFile(`${this.#path}.new`);
    this.#space.stateBytes = snapshotSizeOf(storage);
    this.#storage = storage;
  }

  #replay(storage: Storage, bytes: Uint8Array): void {
    const record = decodeRecord(bytes);
    const version = Number(record.object.metadata.resourceVersion);
    this.#loggedBytes += bytes.length;
    if (version <= storage.version) return;
    if (version !== storage.version + 1)
      throw unreadableStateError(`changes ${storage.version + 1} to ${version - 1} are missing`);
    storage.replay(record);
  }

  async append(record: JournalRecord): Promise<void> {
    const bytes = encodeRecord(record);
    const rollback = this.#lastRollback;
    this.#space.stateBytes += record.growthBytes;
    try {
      await this.#space.trackWrite(bytes.length, () => this.#wal.append([bytes]));
      // Refuse the change only once it is gone from the log, or a restart could bring it back.
      if (rollback !== this.#lastRollback) await this.#lastRollback;
    } catch (error) {
      throw new StatusError("InternalError", `the change could not be made durable: ${(error as Error).message}`);
    }
    if (rollback !== this.#lastRollback) throw this.#space.refusal();
    this.#pollsWhileFull = 0;
    this.#loggedBytes += bytes.length;
    if (this.#loggedBytes > this.#snapshotThreshold) this.#startSnapshot();
  }

  get #snapshotThreshold(): number {
    if (this.#space.isLow) return LOW_SPACE_LOG_BYTES;
    return Math.max(Math.min(this.#minLogBytes, this.#space.eighthOfDiskBytes), LOG_TO_SNAPSHOT * this.#snapshotSize);
  }

  #startSnapshot(): void {
    if (this.#snapshotTask || this.#isClosing) return;
    const taken = this.#takeSnapshot().then(
      () => {
        this.#hasWarned = false;
      },
      (error: Error) => this.#warn(error),
    );
    this.#setSnapshotTask(taken);
  }

  /** Only one task at a time may use the snapshot's files. */
  #setSnapshotTask(task: Promise<void>): void {
    this.#snapshotTask = task
      .catch(() => {})
      .finally(() => {
        this.#snapshotTask = undefined;
      });
  }

  #warn(error: Error): void {
    if (!this.#hasWarned) process.emitWarning(`No snapshot of the cluster's state was taken: ${error.message}`);
    this.#hasWarned = true;
  }

  /**
   * The state is captured at once, as references to objects that never change. Writing it takes a while. Meanwhile, new
   * changes are checked against the free space from before the snapshot, since the old snapshot and the log are freed
   * once it is written. While space is low, they also wait for it.
   */
  async #takeSnapshot(): Promise<void> {
    const storage = this.#storage;
    const space = this.#space;
    this.#loggedBytes = 0;
    if (!storage) return;
    await space.check();
    if (space.stateBytes > space.reservedBytes + space.freeBytes) return;
    // Block appends, or they could take the freed space, and no later snapshot would fit to truncate the log.
    if (space.isLow) await this.#wal.exclusively((log) => this.#replaceLog(log, storage));
    else await this.#replaceLog(this.#wal, storage);
  }

  async #replaceLog(log: Compactor, storage: Storage): Promise<void> {
    if (this.#space.isLow) await this.#reserveMinimum();
    // Begin a new segment: only whole segments can be dropped, and never the newest.
    await log.roll();
    const { version } = storage;
    this.#snapshotSize = await writeSnapshot(this.#path, version, captureEntries(storage));
    await log.dropBefore(version - this.#versionOffset + 1);
    // The next snapshot has the first claim on what was just freed, before changes that wait for the log.
    await this.#reserveMinimum();
    await this.#reserveRoom();
  }

  async close(): Promise<void> {
    this.#isClosing = true;
    clearInterval(this.#pollTimer);
    await this.#snapshotTask;
    await this.#wal.close();
  }
}

/** There is no other copy. Going on silently could set a Lease back, and with it the record of who has the newest data. */
function refuseLostTail(dir: string, { file, lastIndex, durableIndex }: LostTail): never {
  throw new ClusterError(
    "unreadable-state",
    `The cluster's state has lost ${durableIndex - lastIndex} of its latest changes, at the end of ${file}. Nothing was changed. Put the state folder back from a copy. To go on without those changes, delete ${join(dir, "durable-end")}`,
  );
}

/** 0 if the file does not exist. */
const sizeOfFile = (path: string): Promise<number> =>
  stat(path).then(
    ({ size }) => size,
    () => 0,
  );

/** The approximate size of a snapshot. */
const snapshotSizeOf = (storage: Storage): number =>
  [...captureEntries(storage)].reduce((sum, { resource, json }) => sum + entryBytes(resource, json), HEAD_BYTES);

function captureEntries(storage: Storage): Iterable<SnapshotEntry> {
  const lists = storage.resources().map((resource) => ({ resource, items: storage.collection(resource).list() }));
  return entriesOf(storage, lists);
}

function* entriesOf(storage: Storage, lists: readonly { resource: string; items: readonly StoredObject[] }[]) {
  for (const { resource, items } of lists) for (const item of items) yield { resource, json: storage.json(item) };
}
