/**
 * Tracks free space for the cluster's state, on a disk that it shares with the volumes and logs of pods. Operations
 * that free space, such as deleting a pod with its data, change the state too. So a safety margin is reserved for
 * changes that don't make the state larger.
 *
 * A change needs space twice: in the write-ahead log at once, and in the next snapshot. The log can only be truncated
 * after that snapshot, so a change that leaves no space for the snapshot is refused. Otherwise the disk could stay full
 * forever, with no space to truncate the log, nor to log the deletions that would help.
 */
import { type DiskSpace, diskSpace } from "@coracle/base/disk";
import { StatusError } from "../errors.ts";

/**
 * How much is kept free. On small disks, an eighth of the disk if that is less.
 * @limit the embedded cluster: minimum free space on the disk of `$CORACLE_HOME` | large writes get status 507.
 * Deletions still work
 */
const MARGIN_BYTES = 32 << 20;
/** How much an object may grow while disk space is low. A pod that ends, for example, gains conditions and times. */
const SLACK_BYTES = 4096;
/** Growth up to `SLACK_BYTES` must still leave this much free, for log writes until the next disk check. */
export const SMALL_MARGIN_BYTES = 64 << 10;

export class DiskSpaceTracker {
  readonly #dir: string;
  readonly #spaceOf: (dir: string) => Promise<DiskSpace>;
  #space: DiskSpace = { freeBytes: Number.POSITIVE_INFINITY, totalBytes: Number.POSITIVE_INFINITY };
  /** Running totals of bytes written. Writes that had not finished at the last check count against its free space. */
  #startedBytes = 0;
  #finishedBytes = 0;
  #finishedAtLastCheck = 0;
  /** Whether even the log's preallocated space is used up, so changes must wait. */
  isFull = false;
  /** The size of a snapshot of the state, including changes that are not durable yet. */
  stateBytes = 0;
  /** How much disk space is already reserved for the next snapshot. */
  reservedBytes = 0;

  constructor(dir: string, spaceOf: (dir: string) => Promise<DiskSpace> = diskSpace) {
    this.#dir = dir;
    this.#spaceOf = spaceOf;
  }

  async check(): Promise<void> {
    const finishedBytes = this.#finishedBytes;
    this.#space = await this.#spaceOf(this.#dir);
    this.#finishedAtLastCheck = finishedBytes;
  }

  /** Counts the bytes of `write` from its beginning, since the free space may be checked before they reach the disk. */
  async trackWrite<T>(bytes: number, write: () => Promise<T>): Promise<T> {
    this.#startedBytes += bytes;
    try {
      return await write();
    } finally {
      this.#finishedBytes += bytes;
    }
  }

  get freeBytes(): number {
    return Math.max(0, this.#space.freeBytes - (this.#startedBytes - this.#finishedAtLastCheck));
  }

  /** An eighth of the disk. It caps the safety margin, and the configured log size that triggers a snapshot. */
  get eighthOfDiskBytes(): number {
    return this.#space.totalBytes / 8;
  }

  /** How much more is reserved than the next snapshot needs. */
  get surplusBytes(): number {
    return this.reservedBytes - this.stateBytes;
  }

  get isLow(): boolean {
    return this.isFull || this.#freeAfterSnapshotBytes < this.#marginBytes;
  }

  /** Whether the state may grow by this many bytes. */
  hasRoomFor(growthBytes: number): boolean {
    if (growthBytes <= 0) return true;
    if (this.isFull) return false;
    if (this.#freeAfterSnapshotBytes - 2 * growthBytes >= this.#marginBytes) return true;
    return growthBytes <= SLACK_BYTES && this.freeBytes + this.surplusBytes - growthBytes >= SMALL_MARGIN_BYTES;
  }

  /** An InsufficientStorage error. */
  refusal(): StatusError {
    const free = Math.floor(this.freeBytes / 2 ** 20);
    return new StatusError(
      "InsufficientStorage",
      `the disk that holds the cluster's state (${this.#dir}) is nearly full: ${free} MiB are free. Nothing was changed. ` +
        "Deletions still go through; once there is room, so does everything else",
    );
  }

  get #marginBytes(): number {
    return Math.min(MARGIN_BYTES, this.eighthOfDiskBytes);
  }

  /** What stays free once the next snapshot is written. */
  get #freeAfterSnapshotBytes(): number {
    return this.freeBytes + Math.min(0, this.surplusBytes);
  }
}
