/** Tunes V8 for steady writes, once there are some. Members without them keep its defaults, which cost less. */
import { setFlagsFromString } from "node:v8";
import { optimizeSooner } from "@coracle/base/compiler";
import { cpuPressure } from "@coracle/base/cpu-pressure";

/** Writes are steady after `BUSY_ENTRIES` entries of at least so many operations. */
const BUSY_OPERATIONS = 8;
const BUSY_ENTRIES = 64;

let busyEntries = 0;

/** Call this for each applied entry. */
export function warmUp(operationCount: number): void {
  // Compiling sooner pays only on a spare core.
  if (busyEntries === BUSY_ENTRIES || operationCount < BUSY_OPERATIONS || cpuPressure.isStarved) return;
  if (++busyEntries < BUSY_ENTRIES) return;
  // So little survives a scavenge that helper threads save nothing, and on busy processors clients wait for them.
  setFlagsFromString("--no-parallel-scavenge");
  // The log's code runs once for a whole batch, and would stay slow for hundreds of thousands of writes.
  optimizeSooner();
}
