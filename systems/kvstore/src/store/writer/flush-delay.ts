/**
 * How long changes stay in memory while more keep coming (write-behind.ts). Steady writes change the same pages again
 * and again, so a generation that lasts longer costs hardly more. And each one delays a few batches of writes, since its
 * sync competes with the log's. But after a crash, its entries are replayed.
 */
import type { Size } from "./change-size.ts";

/** A generation holds at most the work of this many delays. */
const MAX_BUSY_DELAYS = 10;
/** A generation with more changes is slow to count and to sort. */
const MAX_COUNT = 32_768;
/** A small generation may wait this long, if the member has had little to do. */
const MAX_LIGHT_DELAYS = 40;
const MAX_LIGHT_COUNT = 8192;
const MAX_LIGHT_BYTES = 4 * 1024 * 1024;

/** Whether a generation that has waited `delays` times may wait again. `used` is the process's CPU time meanwhile. */
export function mayPostpone(
  { count, sizeBytes }: Size,
  delays: number,
  delayMs: number,
  used: NodeJS.CpuUsage,
): boolean {
  if (delays < MAX_BUSY_DELAYS) return count <= MAX_COUNT;
  const busyDelays = (used.user + used.system) / 1000 / delayMs;
  const isLight = count <= MAX_LIGHT_COUNT && sizeBytes <= MAX_LIGHT_BYTES && busyDelays + 1 <= MAX_BUSY_DELAYS;
  return isLight && delays < MAX_LIGHT_DELAYS;
}
