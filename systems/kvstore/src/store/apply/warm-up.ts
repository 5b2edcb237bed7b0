/** Tunes V8 for steady writes, once there are some. Members without them keep its defaults, which cost less. */
import { setFlagsFromString } from "node:v8";
import { cpuPressure } from "@coracle/base/cpu-pressure";

/** Writes are steady after `BUSY_ENTRIES` entries of at least so many operations. */
const BUSY_OPERATIONS = 8;
const BUSY_ENTRIES = 64;

let busyEntries = 0;

/** Call this for each applied entry. */
export function warmUp(operationCount: number): void {
  if (busyEntries === BUSY_ENTRIES || operationCount < BUSY_OPERATIONS || cpuPressure.isStarved) return;
  if (++busyEntries < BUSY_ENTRIES) return;
  // So little survives a scavenge that helper threads save nothing, and on busy processors clients wait for them.
  setFlagsFromString("--no-parallel-scavenge");
}
