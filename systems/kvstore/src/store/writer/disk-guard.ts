/**
 * Stops writes before the disk is full, and keeps enough free space to delete keys.
 *
 * Three things take room:
 * - The data file does not shrink by itself. Removals free pages in it, which later writes reuse.
 * - The log grows with every change, removals included. It can be truncated once the data file has the changes.
 * - A transaction of the data file writes new pages before the old ones are free.
 *
 * So the room consists of the disk's free space, the free pages of the data file, and what truncating the log would
 * free. While room is short, the log is kept short and transactions are kept small; then removals always find the
 * little room that they need.
 */
import { type DiskSpace, diskSpace } from "@coracle/base/disk";

export interface DiskUse {
  /** Bytes of free pages inside the data file. */
  readonly reusableBytes: number;
  /** Bytes of changes in memory that are not yet in the data file. */
  readonly pendingBytes: number;
  readonly logBytes: number;
}

export interface DiskRoom {
  /** How much more data fits before writes are refused. Negative once the reserve is in use. */
  readonly availableBytes: number;
  readonly volumeBytes: number;
}

export interface DiskGuard {
  readonly room: DiskRoom;
  /** Free bytes on the disk at the last check. */
  readonly freeBytes: number;
  /** Whether so little is free that the log must be kept short. */
  readonly isShort: boolean;
  /** How many changes one transaction of the data file may hold. */
  readonly maxChanges: number;
  /** How many bytes of changes one transaction of the data file may hold. */
  readonly maxChangeBytes: number;
  /** Whether writes should wait a moment, until the log has been truncated. */
  readonly isWaiting: boolean;
  /**
   * Why ordinary writes are refused now; undefined when they are not. Writes that free room later (`freesSpace`),
   * such as setting an expiry, are accepted until half of the reserve is used.
   */
  refusal(freesSpace: boolean): string | undefined;
  /** Whether data of this size fits without touching the reserve, when it replaces data that takes `heldBytes` now. */
  fits(sizeBytes: number, heldBytes: number): boolean;
  check(): Promise<void>;
  /** Milliseconds until the next check is due: short enough that a fast writer cannot fill the disk in between. */
  readonly nextCheckMs: number;
}

/**
 * Refused writes are accepted again only when the room exceeds the reserve by this factor. Otherwise a primary near the
 * limit would switch back and forth.
 */
const RESUME_FACTOR = 9 / 8;
/** The reserve is at most this share of the disk. */
const RESERVE_SHARE = 1 / 8;
/**
 * Each change of a random key makes the data file write a new page, or two with an expiry. The old pages are free two
 * transactions later. The changes of one transaction should need only a small share of the free space.
 */
const CHANGE_BYTES = 64 * 1024;
const MIN_CHANGES = 64;
/**
 * The share of the free space that one transaction may write. If a transaction failed for lack of space, its changes
 * would stay in the log, which then could not be truncated either.
 */
const CHANGES_SHARE = 1 / 16;
const MIN_CHANGE_BYTES = 256 * 1024;
/** A log up to this size is not worth waiting for. */
const SHORT_LOG_BYTES = 2 * 1024 * 1024;
const MAX_WAIT_MS = 2000;
const CHECK_MS = { min: 20, max: 1000 } as const;
/** An upper bound on the write rate. */
const BYTES_PER_MS = 500 * 1024;

interface DiskSample {
  readonly space: DiskSpace;
  readonly use: DiskUse;
}

/** Keeps `reserveBytes` free, but at most an eighth of the disk. With 0, only a full disk refuses writes. */
export function createDiskGuard(
  dir: string,
  reserveBytes: number,
  useOf: () => DiskUse,
  spaceOf: (dir: string) => Promise<DiskSpace> = diskSpace,
  now: () => number = () => performance.now(),
): DiskGuard {
  let sample: DiskSample = NO_SAMPLE;
  let lowSince: number | undefined;
  let reserveFactor = 1;
  /** The cached results of `refusal`, which every write calls. */
  let refusals: { readonly all: string | undefined; readonly freesSpace: string | undefined } = NO_REFUSALS;
  const reserve = (): number => Math.min(reserveBytes, sample.space.totalBytes * RESERVE_SHARE);
  // `isShort` shrinks the log early. `isLow`, below, is more severe: it makes writes wait for the log's truncation.
  const isShort = (): boolean => sample.space.freeBytes < 2 * reserve();
  const isRefused = (neededBytes: number): boolean =>
    roomIn(sample) < neededBytes || freeAfterFlush(sample) < neededBytes / 8;
  const refusalFor = (neededBytes: number): string | undefined =>
    isRefused(neededBytes) ? refusalText(Math.min(roomIn(sample), sample.space.freeBytes), reserve()) : undefined;
  const isLow = (): boolean => freeAfterFlush(sample) < reserve() / 2 && sample.use.logBytes > SHORT_LOG_BYTES;
  return {
    get room() {
      return { availableBytes: roomIn(sample) - reserve(), volumeBytes: sample.space.totalBytes };
    },
    get freeBytes() {
      return sample.space.freeBytes;
    },
    get isShort() {
      return isShort();
    },
    get maxChangeBytes() {
      return Math.max(MIN_CHANGE_BYTES, sample.space.freeBytes * CHANGES_SHARE);
    },
    get maxChanges() {
      return Math.max(MIN_CHANGES, sample.space.freeBytes / CHANGE_BYTES);
    },
    get isWaiting() {
      return lowSince !== undefined && now() - lowSince < MAX_WAIT_MS;
    },
    refusal: (freesSpace) => (freesSpace ? refusals.freesSpace : refusals.all),
    fits: (sizeBytes, heldBytes) => sample.space.freeBytes + heldBytes - reserve() >= sizeBytes,
    check: async () => {
      const space = await spaceOf(dir);
      sample = { space, use: useOf() };
      reserveFactor = isRefused(reserve() * reserveFactor) ? RESUME_FACTOR : 1;
      lowSince = isLow() ? (lowSince ?? now()) : undefined;
      if (reserveBytes > 0)
        refusals = { all: refusalFor(reserve() * reserveFactor), freesSpace: refusalFor(reserve() / 2) };
    },
    get nextCheckMs() {
      const spareMs = (sample.space.freeBytes - 2 * reserve()) / BYTES_PER_MS;
      return Math.min(CHECK_MS.max, Math.max(CHECK_MS.min, spareMs));
    },
  };
}

/** By how much the volume must grow to take more data; 0 if that fits. The reserve may grow with it. */
export const shortfallOf = ({ availableBytes }: DiskRoom, neededBytes: number): number =>
  Math.max(0, Math.ceil((neededBytes - availableBytes) / (1 - RESERVE_SHARE)));

const NO_REFUSALS = { all: undefined, freesSpace: undefined };

const NO_SAMPLE: DiskSample = {
  space: { freeBytes: Number.POSITIVE_INFINITY, totalBytes: Number.POSITIVE_INFINITY },
  use: { reusableBytes: 0, pendingBytes: 0, logBytes: 0 },
};

/** The disk's free space after the pending changes have been written to the data file. */
const freeAfterFlush = ({ space, use }: DiskSample): number =>
  space.freeBytes - Math.max(0, use.pendingBytes - use.reusableBytes);

/** How much can still be written before the disk is full. */
const roomIn = ({ space, use }: DiskSample): number =>
  space.freeBytes + use.reusableBytes - use.pendingBytes + Math.max(0, use.logBytes - SHORT_LOG_BYTES);

const mib = (bytes: number): string => `${Math.max(0, Math.floor(bytes / 1024 / 1024))} MiB`;

const refusalText = (room: number, reserve: number): string =>
  `The data disk has room for ${mib(room)} and ${mib(reserve)} are kept in reserve, so nothing was written. ` +
  "Reads and removals go on. Delete keys or enlarge the volume; writes go on by themselves then.";

/** The limits of a store that has no guard. */
export const UNLIMITED_DISK = {
  maxChanges: Number.POSITIVE_INFINITY,
  maxChangeBytes: Number.POSITIVE_INFINITY,
  isWaiting: false,
};
