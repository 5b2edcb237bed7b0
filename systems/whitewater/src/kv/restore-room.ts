/** Decides whether a member has the disk, the quota and the memory for a restore, and names what it lacks. Pure. */
import { WhitewaterError } from "../errors.ts";
import { type Footprint, QUOTA_BYTES_PER_VERSION, type StoreSize } from "../store/footprint.ts";
import type { Store } from "../store/types.ts";
import { type Memory, memoryLimits, shareOf, stagingLimit } from "./memory.ts";

export interface ContentSize extends StoreSize {
  readonly keys: number;
}

export interface Room {
  readonly present: ContentSize;
  /** 0 means no limit. */
  readonly quotaBytes: number;
  /** Of the process. */
  readonly memory: Memory;
  /** Free, beyond the reserve. */
  readonly diskBytes: number;
}

export interface MemberRoom {
  readonly name: string;
  /** Missing if it does not answer, or runs an earlier version. */
  readonly room?: Room | undefined;
}

const MIB = 1024 * 1024;
const MEMORY_STEP_BYTES = 64 * MIB;
/** Resident memory of a member without keys. Unlike the shares of `memoryLimits`, it does not shrink with the limit. */
const PROCESS_BYTES = 96 * MIB;
/** Each byte of a backup is copied a few times on its way, and the collector lets this much of that pile up. */
const GARBAGE_COPIES = 4;
const MAX_GARBAGE_BYTES = 240 * MIB;

const mib = (bytes: number): string => `${Math.ceil(bytes / MIB)} MiB`;
const totalOf = ({ heapBytes, bufferBytes }: Footprint): number => heapBytes + bufferBytes;

export const contentSizeOf = (store: Pick<Store, "footprint" | "sizeBytes" | "liveKeys">): ContentSize => ({
  ...store.footprint,
  sizeBytes: store.sizeBytes,
  keys: store.liveKeys,
});

/** In a snapshot or in the log, a row's numbers take about half of what the quota counts for them. */
export const encodedBytes = ({ sizeBytes, keys }: ContentSize): number =>
  sizeBytes - (keys * QUOTA_BYTES_PER_VERSION) / 2;

/** The log may hold the whole backup. The present snapshot grows by it, and the next one is written beside that. */
const neededDiskBytes = ({ present }: Room, backup: ContentSize): number =>
  encodedBytes(present) + 3 * encodedBytes(backup);

export const diskShortfallBytes = (room: Room, backup: ContentSize): number =>
  Math.max(0, neededDiskBytes(room, backup) - room.diskBytes);

/** The backup must fit by itself, and beside the present keys while the rest of it is deferred. */
function fitsMemory(memory: Memory, present: ContentSize, backup: ContentSize): boolean {
  const limits = memoryLimits(memory);
  const loadedBytes = Math.min(totalOf(backup), Math.max(0, stagingLimit(limits).totalBytes - totalOf(present)));
  const deferredShare = loadedBytes >= totalOf(backup) ? 0 : 1 - loadedBytes / totalOf(backup);
  const bufferBytes = present.bufferBytes + loadedBytes + deferredShare * encodedBytes(backup);
  const peak = { ...present, bufferBytes };
  const logBytes = Math.min(encodedBytes(backup), limits.log.catchUpBytes ?? Infinity);
  const garbageBytes = Math.min(GARBAGE_COPIES * totalOf(backup), MAX_GARBAGE_BYTES);
  const residentBytes = PROCESS_BYTES + totalOf(peak) + logBytes + garbageBytes;
  return shareOf(backup, limits.store) <= 1 && shareOf(peak, limits.peak) <= 1 && residentBytes <= memory.totalBytes;
}

/** What the member needs and lacks besides disk space, each as a phrase. */
export function lackingLimits({ present, quotaBytes, memory }: Room, backup: ContentSize): string[] {
  const isOverQuota = quotaBytes > 0 && backup.sizeBytes > quotaBytes;
  const quota = isOverQuota ? [`a quota of ${mib(backup.sizeBytes)} (QUOTA_MIB), and has ${mib(quotaBytes)}`] : [];
  if (fitsMemory(memory, present, backup)) return quota;
  let totalBytes = MEMORY_STEP_BYTES;
  while (!fitsMemory({ totalBytes, heapBytes: totalBytes / 2 }, present, backup)) totalBytes += MEMORY_STEP_BYTES;
  const has = `${mib(memory.totalBytes)} with a heap of ${mib(memory.heapBytes)}`;
  return [...quota, `a memory limit of ${mib(totalBytes)}, half of it for the heap, and has ${has}`];
}

function lacking(room: Room, backup: ContentSize): string[] {
  const shortfall = diskShortfallBytes(room, backup);
  const disk = `${mib(neededDiskBytes(room, backup))} of free disk space: enlarge its volume by ${mib(shortfall)}`;
  return [...lackingLimits(room, backup), ...(shortfall > 0 ? [disk] : [])];
}

/**
 * Throws WhitewaterError `no-space` if a member lacks room. Returns a warning if some could not be checked: a restore
 * must work while a minority is down, and the pods of a StatefulSet have the same limits.
 */
export function checkRoom(members: readonly MemberRoom[], backup: ContentSize): string | undefined {
  const lines = members.flatMap(({ name, room }) =>
    (room ? lacking(room, backup) : []).map((need) => `${name} needs ${need}.`),
  );
  if (lines.length > 0) throw new WhitewaterError("no-space", ["The backup does not fit.", ...lines].join("\n"));
  const unchecked = members.filter(({ room }) => !room).map(({ name }) => name);
  if (unchecked.length === 0 && members.length > 0) return undefined;
  return `The free space of ${unchecked.join(", ") || "the members"} was not checked: no answer, or an earlier version.`;
}
