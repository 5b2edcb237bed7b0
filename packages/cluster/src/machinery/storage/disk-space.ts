/**
 * Keeps room for the cluster's state on a disk that it shares with the volumes and logs of pods. Operations that free
 * space, such as deleting a pod with its data, change the state too. So the last of the room is reserved for changes
 * that don't make the state larger.
 *
 * A change needs room twice: in the log at once, and in the next snapshot. The log can only be cut after that snapshot,
 * so a change that leaves no room for it is refused. Otherwise the state could fill the disk for good: there would be
 * no room to cut the log, nor to log the deletions that would help.
 */
import { type DiskSpace, diskSpace } from "@coracle/base/disk";
import { StatusError } from "../errors.ts";

/** How much is kept free. On small disks, an eighth of the disk if that is less. */
const MARGIN_BYTES = 32 << 20;
/**
 * How much an object may grow while the disk is short of room. A pod that ends, for example, gains conditions and
 * times.
 */
const SLACK_BYTES = 4096;
/** How much such small growth must leave free, for what the log takes until the disk is checked again. */
const SMALL_MARGIN_BYTES = 64 << 10;

export class DiskSpaceTracker {
  readonly #dir: string;
  readonly #spaceOf: (dir: string) => Promise<DiskSpace>;
  #space: DiskSpace = { freeBytes: Number.POSITIVE_INFINITY, totalBytes: Number.POSITIVE_INFINITY };
  /**
   * Counts of bytes: whose writing has begun, whose writing has ended, and whose writing had ended before the last
   * check.
   */
  #begun = 0;
  #ended = 0;
  #seen = 0;
  /** Even the log's own reserve is used up, so changes must wait. */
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
    const ended = this.#ended;
    this.#space = await this.#spaceOf(this.#dir);
    this.#seen = ended;
  }

  /** Counts the bytes of `write` from its beginning, since the free space may be checked before they reach the disk. */
  async spend<T>(bytes: number, write: () => Promise<T>): Promise<T> {
    this.#begun += bytes;
    try {
      return await write();
    } finally {
      this.#ended += bytes;
    }
  }

  get freeBytes(): number {
    return Math.max(0, this.#space.freeBytes - (this.#begun - this.#seen));
  }

  /** How much of the disk the log may take before a snapshot replaces it. */
  get shareBytes(): number {
    return this.#space.totalBytes / 8;
  }

  /** How much more is reserved than the next snapshot needs. */
  get surplusBytes(): number {
    return this.reservedBytes - this.stateBytes;
  }

  get isShort(): boolean {
    return this.isFull || this.#leftBytes < this.#marginBytes;
  }

  /** Whether the state may grow by this many bytes. */
  hasRoomFor(growthBytes: number): boolean {
    if (growthBytes <= 0) return true;
    if (this.isFull) return false;
    if (this.#leftBytes - 2 * growthBytes >= this.#marginBytes) return true;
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
    return Math.min(MARGIN_BYTES, this.shareBytes);
  }

  /** What stays free after the next snapshot has its room. */
  get #leftBytes(): number {
    return this.freeBytes + Math.min(0, this.surplusBytes);
  }
}
