/**
 * How a member divides its memory. Two things can run out: the JavaScript heap, which small keys fill, and the memory
 * of the container, which values fill.
 */
import { totalmem } from "node:os";
import { getHeapStatistics } from "node:v8";
import type { RaftLimits } from "@coracle/raft";
import type { Footprint } from "../store/footprint.ts";
import type { StoreOptions } from "../store/store.ts";

export interface Memory {
  readonly heapBytes: number;
  /** Heap and buffers together. */
  readonly totalBytes: number;
}

export interface MemoryLimits {
  /** Writes are refused once the store takes this much. */
  readonly store: Memory;
  /**
   * Limit for temporary usage: the store plus tombstones awaiting compaction, a backup being restored, and old
   * revisions that a client still reads.
   */
  readonly peak: Memory;
  /** Heap that this member's proposed but not yet applied writes may add. */
  readonly pendingHeapBytes: number;
  readonly log: Partial<RaftLimits>;
  /** For incomplete requests and unread answers. */
  readonly clientBytes: number;
  readonly maxWatches: number;
}

const MIB = 1024 * 1024;
/** Heap that a member with an empty store takes. */
const PROGRAM_BYTES = 24 * MIB;
/**
 * @limit whitewater: the data's share of a member's JavaScript heap, in percent. With many small keys, you reach this
 * limit before the quota | the alarm NOSPACE is raised, and all members refuse puts and new leases
 */
const STORE_HEAP_PERCENT = 44;
/**
 * @limit whitewater: the data's share of a member's memory limit, in percent | the alarm NOSPACE is raised, and all
 * members refuse puts and new leases
 */
const STORE_TOTAL_PERCENT = 40;
/**
 * @limit whitewater: a member's buffers for etcd clients' unread answers and incomplete requests. The buffers get at
 * most a quarter of the member's memory limit | further calls get `RESOURCE_EXHAUSTED`, and slow readers are
 * disconnected
 */
const MAX_CLIENT_BYTES = 512 * MIB;
/**
 * @limit whitewater: watches per member. Members with under 2 GiB of memory allow fewer | a further watch is refused
 * with `too many requests`
 */
const MAX_WATCHES = 100_000;

/** `limitBytes` is the container's limit; 0 asks the operating system. */
export function processMemory(limitBytes = 0): Memory {
  const totalBytes = limitBytes || Math.min(process.constrainedMemory() || Number.POSITIVE_INFINITY, totalmem());
  return { heapBytes: oldSpaceBytes(), totalBytes };
}

/** V8 reports only the sum of both generations. Unless a flag says otherwise, the young one is a small part of it. */
function oldSpaceBytes(): number {
  const flags = [process.env.NODE_OPTIONS ?? "", ...process.execArgv].join(" ");
  const mib = Number([...flags.matchAll(/--max[-_]old[-_]space[-_]size=(\d+)/g)].at(-1)?.[1]);
  const { heap_size_limit: bothGenerationsBytes } = getHeapStatistics();
  return Math.min(bothGenerationsBytes, mib > 0 ? mib * MIB : bothGenerationsBytes * 0.9);
}

/**
 * A deletion takes at most 0.8 times the heap of the key that it deletes, so even a full store can delete all its keys
 * at once within `peak`. It also holds the encoded backup of a store whose quota is a quarter of the memory.
 * What `peak` leaves is for the log, clients, and garbage.
 */
export function memoryLimits({ heapBytes, totalBytes }: Memory = processMemory()): MemoryLimits {
  const heap = Math.max(Math.min(heapBytes, totalBytes / 2) - PROGRAM_BYTES, PROGRAM_BYTES);
  const capped = (max: number, share: number): number => Math.floor(Math.min(max, share));
  return {
    store: { heapBytes: (STORE_HEAP_PERCENT / 100) * heap, totalBytes: (STORE_TOTAL_PERCENT / 100) * totalBytes },
    peak: { heapBytes: 0.8 * heap, totalBytes: 0.625 * totalBytes },
    pendingHeapBytes: 0.05 * heap,
    log: {
      snapshotBytes: capped(32 * MIB, totalBytes / 64),
      snapshotEntries: capped(100_000, heap / 8192),
      catchUpBytes: Math.floor(totalBytes / 5),
      catchUpEntries: Math.floor(heap / 1024),
      maxPendingBytes: capped(128 * MIB, totalBytes / 16),
      maxUncommittedBytes: capped(128 * MIB, totalBytes / 16),
    },
    clientBytes: capped(MAX_CLIENT_BYTES, totalBytes / 4),
    maxWatches: capped(MAX_WATCHES, heap / 8192),
  };
}

/** The fraction of `limit` that a footprint uses, in heap or in total, whichever is higher. */
export const shareOf = ({ heapBytes, bufferBytes }: Footprint, limit: Memory): number =>
  Math.max(heapBytes / limit.heapBytes, (heapBytes + bufferBytes) / limit.totalBytes);

/** Whether `footprint` and a store as large as the limits allow fit at the same time. */
export const fitsBesideFullStore = ({ heapBytes, bufferBytes }: Footprint, { store, peak }: MemoryLimits): boolean =>
  heapBytes + store.heapBytes <= peak.heapBytes && heapBytes + bufferBytes + store.totalBytes <= peak.totalBytes;

/** Up to here, a restore loads its backup beside the present keys. The rest of `peak` is for the encoded remainder. */
export const stagingLimit = ({ store, peak }: Pick<MemoryLimits, "store" | "peak">): Memory => ({
  heapBytes: (store.heapBytes + peak.heapBytes) / 2,
  // Less than a full store, because the log may still have a second copy of all that is loaded.
  totalBytes: 0.75 * store.totalBytes,
});

export const storeOptionsOf = (memory: MemoryLimits): StoreOptions => ({
  fitsTwice: (footprint) => fitsBesideFullStore(footprint, memory),
  hasRoomToStage: (footprint) => shareOf(footprint, stagingLimit(memory)) < 1,
});
