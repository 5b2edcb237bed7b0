/** Tunes V8 for steady writes, once there are some. Members without them keep its defaults, which cost less. */
import { setFlagsFromString } from "node:v8";

/** Writes are steady after `BUSY_ENTRIES` entries of at least so many operations. */
const BUSY_OPERATIONS = 8;
const BUSY_ENTRIES = 64;
/** How much bytecode a function runs before V8 considers optimizing it. This is a quarter of the default. */
const INTERRUPT_BUDGET = 16_000;

let busyEntries = 0;

/** Call this for each applied entry. */
export function warmUp(operationCount: number): void {
  if (operationCount < BUSY_OPERATIONS || ++busyEntries !== BUSY_ENTRIES) return;
  // So little survives a scavenge that helper threads save nothing, and on busy processors clients wait for them.
  setFlagsFromString("--no-parallel-scavenge");
  if (process.execArgv.some((flag) => flag.startsWith("--interrupt-budget="))) return;
  // The log's code runs once for a whole batch, and would stay slow for hundreds of thousands of writes. After Node 20,
  // V8 has no such flag.
  if (process.versions.node.startsWith("20.")) setFlagsFromString(`--interrupt-budget=${INTERRUPT_BUDGET}`);
}
