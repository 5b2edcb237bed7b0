/**
 * Steers V8's garbage collector where it misjudges buffers. It collects them only when enough new ones were made, and
 * never on an idle thread. So a few commands on values of 64 MiB would leave more garbage than a container has memory.
 * And its thresholds follow the heap's size, so a stream of buffers triggers a full collection every few MiB.
 */
import { getHeapStatistics, setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { memoryLimitBytes } from "@coracle/base/memory-limit";

/** More than ordinary writes leave in one piece, so they never pay for a collection. */
const COLLECT_AFTER_BYTES = 48 * 1024 * 1024;

type Collect = (options?: { readonly type: "minor" }) => void;

let exposed: Collect | undefined;

function collector(): Collect {
  if (!exposed) setFlagsFromString("--expose-gc");
  exposed ??= runInNewContext("gc") as Collect;
  return exposed;
}

/** Call this when so many bytes have just become garbage on this thread. */
export function reportGarbage(bytes: number): void {
  if (bytes >= COLLECT_AFTER_BYTES) collector()();
}

/** More than two batches of writes, so that none is promoted by surviving two collections. */
const SCAVENGE_AFTER_BYTES = 2.25 * 1024 * 1024;

let appliedBytes = 0;

/**
 * Call this for each applied entry, which leaves some dead copies of its bytes. V8 would let them pile up until they
 * start a full collection, although one of the young generation frees them for a fraction of the work.
 */
export function reportApplied(entryBytes: number): void {
  appliedBytes += entryBytes;
  if (appliedBytes < SCAVENGE_AFTER_BYTES) return;
  appliedBytes = 0;
  setImmediate(collector(), { type: "minor" }).unref();
}

/** How much garbage a stream may leave between two full collections: less below the manifest's memory limit. */
const STREAM_GARBAGE_BYTES = ((memoryLimitBytes() ?? Number.POSITIVE_INFINITY) < 2 ** 30 ? 32 : 64) * 1024 * 1024;
const STREAM_MS = 2000;
const MIN_GROWTH_PERCENT = 50;
/** V8 would itself let a heap grow by up to so much. */
const MAX_GROWTH_PERCENT = 300;

let isStreaming = false;

/** Call this for each piece of a stream of short-lived buffers. It makes GC rarer in all threads for two seconds. */
export function expectGarbage(): void {
  if (isStreaming) return;
  const percent = Math.ceil((100 * STREAM_GARBAGE_BYTES) / getHeapStatistics().used_heap_size);
  // A large heap has that much room anyway.
  if (percent < MIN_GROWTH_PERCENT) return;
  isStreaming = true;
  setFlagsFromString(`--heap-growing-percent=${Math.min(percent, MAX_GROWTH_PERCENT)}`);
  setTimeout(() => {
    isStreaming = false;
    setFlagsFromString("--heap-growing-percent=0");
  }, STREAM_MS).unref();
}

/** So many bytes of requests can't fill the young generation. With a changed flag, threads take longer to start. */
const MIN_BULK_BYTES = 256 * 1024;

let isPretenuring = true;

/**
 * Call this with the bytes received so far. In a bulk load, nearly all requests survive a collection while they wait
 * for the log. V8 would conclude that requests live long, and from then on allocate them in the old generation
 * ("pretenuring"), which leaves later pipelines a quarter slower.
 */
export function keepRequestsYoung(receivedBytes: number): void {
  if (!isPretenuring || receivedBytes < MIN_BULK_BYTES) return;
  isPretenuring = false;
  setFlagsFromString("--no-allocation-site-pretenuring");
}
