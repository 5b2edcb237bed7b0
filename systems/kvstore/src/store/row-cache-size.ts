/** How much memory a row cache gets. A member fills two: one for its keys, and one for the parts of collections. */
import { totalmem } from "node:os";
import { getHeapStatistics } from "node:v8";

const MIB = 1024 * 1024;
/** Enough for some 500,000 short rows. */
const DEFAULT_BYTES = 32 * MIB;
const UNIT_BYTES = 8 * MIB;
/** Clients wait while the cache's hash table is doubled. */
const MAX_BYTES = 128 * MIB;

/** A 32nd of the limit. Without a limit, the machine's memory is for other programs too. */
export const cacheBytesFor = (limitBytes: number | undefined): number =>
  limitBytes === undefined
    ? DEFAULT_BYTES
    : Math.min(MAX_BYTES, Math.max(1, Math.floor(limitBytes / 32 / UNIT_BYTES)) * UNIT_BYTES);

/** The container's limit. Where pods are plain processes, it only shows in a flag that gives the heap half of it. */
export function memoryLimitBytes(): number | undefined {
  const containerBytes = process.constrainedMemory() || Number.POSITIVE_INFINITY;
  const hasHeapFlag = [process.env.NODE_OPTIONS, ...process.execArgv].join(" ").includes("--max-old-space-size");
  const limitBytes = hasHeapFlag ? Math.min(containerBytes, 2 * getHeapStatistics().heap_size_limit) : containerBytes;
  return limitBytes < totalmem() ? limitBytes : undefined;
}
