/** How much memory this process may take. */
import { totalmem } from "node:os";
import { getHeapStatistics } from "node:v8";

/** The container's limit. Where pods are plain processes, it only shows in a flag that gives the heap half of it. */
export function memoryLimitBytes(): number | undefined {
  const containerBytes = process.constrainedMemory() || Number.POSITIVE_INFINITY;
  const hasHeapFlag = [process.env.NODE_OPTIONS, ...process.execArgv].join(" ").includes("--max-old-space-size");
  const limitBytes = hasHeapFlag ? Math.min(containerBytes, 2 * getHeapStatistics().heap_size_limit) : containerBytes;
  return limitBytes < totalmem() ? limitBytes : undefined;
}
