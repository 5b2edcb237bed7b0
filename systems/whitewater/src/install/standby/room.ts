/** Decides whether a standby's copy fits a member, so that it stops with a reason before memory or disk run out. Pure. */
import { BackupError } from "@coracle/backup";
import { formatBytes } from "@coracle/base";
import { type MemoryLimits, shareOf } from "../../kv/memory.ts";
import { contentSizeOf, encodedBytes } from "../../kv/restore-room.ts";
import { type Footprint, VERSION_BYTES } from "../../store/footprint.ts";
import { storeText } from "../../store/mass-changes.ts";
import { footprintWithRestore } from "../../store/state.ts";
import type { Store } from "../../store/types.ts";

export interface CopyLimits {
  readonly memory: MemoryLimits;
  /** 0 means no limit. */
  readonly quotaBytes: number;
  /** Beyond the reserve. */
  freeBytes(): Promise<number>;
}

/**
 * A source with the same memory passes `MemoryLimits.store` by the writes that were on their way. Up to here, the heap
 * still has room for one entry that deletes every key.
 */
const MAX_STORE_SHARE = 1.2;

export function requireMemory(footprint: Footprint, { peak }: MemoryLimits): void {
  if (shareOf(footprint, peak) > 1) throw memoryError(footprint);
}

/** Stricter than `requireMemory`, since the next entry is not known yet. */
export function requireMemoryToGoOn(store: Store, memory: MemoryLimits): void {
  const { heapBytes, bufferBytes } = store.footprint;
  const withoutDeletions = { heapBytes: heapBytes - store.tombstones * VERSION_BYTES, bufferBytes };
  if (shareOf(withoutDeletions, memory.store) > MAX_STORE_SHARE) throw memoryError(store.footprint);
  requireMemory(footprintWithRestore(store), memory);
}

const memoryError = ({ heapBytes, bufferBytes }: Footprint): BackupError =>
  new BackupError(
    "refused",
    `The copy takes at least ${formatBytes(heapBytes + bufferBytes)} of memory, which is more than this member's ` +
      "limit leaves for a store. Give the standby's members as much memory as the source's.",
  );

/** About what the next snapshot takes, be it the copy's own or that of its promotion. */
export function snapshotBytesOf(store: Store): number {
  const staged = store.stagedRestore;
  return encodedBytes(contentSizeOf(store)) + (staged ? staged.keys.sizeBytes + staged.deferred.encodedBytes : 0);
}

export const diskError = (lackingBytes?: number, cause?: unknown): BackupError =>
  new BackupError(
    "full",
    "This member's disk has no room for more of the copy. What it has so far is kept. Enlarge its volume" +
      `${lackingBytes === undefined ? "" : ` by more than ${formatBytes(lackingBytes)}`}: it needs three times the store's size.`,
    { cause },
  );

/** A store beyond its limits can still be read, so they don't stand in the way of a promotion. */
export function summaryOf(store: Store, { memory, quotaBytes }: CopyLimits): string {
  const text = storeText({ keys: store.liveKeys, revision: store.revision });
  const isOverQuota = quotaBytes > 0 && store.sizeBytes > quotaBytes;
  if (!isOverQuota && shareOf(store.footprint, memory.store) <= 1) return text;
  return `${text} (too much for ${isOverQuota ? "QUOTA_MIB" : "the memory limit"}, so writes would be refused)`;
}
