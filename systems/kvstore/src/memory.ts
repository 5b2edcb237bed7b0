import { getHeapStatistics } from "node:v8";

/** The memory that this thread uses for objects and buffers. */
export function usedBytes(): number {
  const { used_heap_size, external_memory } = getHeapStatistics();
  return used_heap_size + external_memory;
}
