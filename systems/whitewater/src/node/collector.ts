/**
 * Makes this process return unused memory to the system. Three parties keep it: V8 collects garbage only when memory
 * grows, it keeps the pages that it has emptied, and glibc keeps freed buffers unless they lie at the end of its heap.
 */
import { getHeapStatistics, setFlagsFromString } from "node:v8";
import { measureMemory, runInNewContext } from "node:vm";

export interface Collector {
  /** Resolves after an incremental collection, which V8 begins within 20 s, at a random time. */
  collect(): Promise<unknown>;
  /** Blocks for some hundredths of a second. Returns whether the allocator could be asked too. */
  release(): boolean;
}

/** Only a collection without increments releases V8's pages at once. It takes about 2 ms for each MiB in use. */
const MAX_BLOCKING_HEAP_BYTES = 48 * 1024 * 1024;

export const processCollector: Collector = {
  // No other API begins an incremental collection.
  collect: () => withoutWarnings(() => measureMemory()),
  release() {
    if (getHeapStatistics().used_heap_size <= MAX_BLOCKING_HEAP_BYTES) {
      setFlagsFromString("--expose-gc");
      runInNewContext("gc")({ type: "major", execution: "sync", flavor: "last-resort" });
    }
    return withoutWarnings(trimAllocator);
  },
};

/** Needs glibc. */
function trimAllocator(): boolean {
  try {
    const ffi = process.getBuiltinModule("node:ffi");
    using libc = ffi.dlopen("libc.so.6", { malloc_trim: { arguments: ["u64"], return: "i32" } });
    libc.functions.malloc_trim(0n);
    return true;
  } catch {
    return false;
  }
}

/** Node.js would write into the log that these APIs are experimental. Without them, memory only stays resident. */
function withoutWarnings<T>(call: () => T): T {
  const { emitWarning } = process;
  process.emitWarning = () => {};
  try {
    return call();
  } finally {
    process.emitWarning = emitWarning;
  }
}
