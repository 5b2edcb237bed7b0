/** The limits on one command's memory and work. The server's other memory limits are derived from the memory limit. */
import { totalmem } from "node:os";
import { getHeapStatistics } from "node:v8";
import type { WorkLimits } from "../store/meter.ts";

const MIB = 1024 * 1024;
/**
 * A step of work is about a microsecond, so this blocks other writes for seconds: well below the hang timeout.
 * @limit kvstore: the work of a write, in steps of about a microsecond. A transaction that writes counts as one write,
 * and so do all of a script's writes | the command is refused. Split it into smaller commands
 */
const MAX_STEPS = 4_000_000;
/** Work beyond this, about a tenth of a second, moves to a worker thread. */
const LONG_STEPS = 100_000;
/**
 * A higher default would be useless: a command would reach `MAX_STEPS` first.
 * @limit kvstore: the memory of a command, transaction or script (`MAX_COMMAND_MIB`). The default is capped at a
 * quarter of container memory | the command is refused. kvstore counts the bytes read, twice the bytes written, and 200
 * bytes per element
 */
const MAX_DEFAULT_BYTES = 1024 * MIB;
const UNIT_BYTES = 32 * MIB;

/**
 * When an unused worker thread ends. Starting one and warming up its code costs ten times as much as a usual job, so a
 * command that comes once a minute must find it running.
 */
export const THREAD_IDLE_MS = 120_000;

/** A quarter of the memory, rounded down to a multiple of 32 MiB. */
export const commandBytesFor = (memoryBytes: number): number =>
  Math.min(MAX_DEFAULT_BYTES, Math.max(1, Math.floor(memoryBytes / 4 / UNIT_BYTES)) * UNIT_BYTES);

/** The container's limit, or the machine's memory. Node's heap is half of that, unless somebody has made it smaller. */
const memoryBytes = (): number =>
  Math.min(process.constrainedMemory() || totalmem(), totalmem(), 2 * getHeapStatistics().heap_size_limit);

/** With 0, the limit follows from the memory that the process may use. */
export const workLimitsOf = (maxCommandMib = 0): WorkLimits => ({
  maxBytes: maxCommandMib * MIB || commandBytesFor(memoryBytes()),
  maxSteps: MAX_STEPS,
  longSteps: LONG_STEPS,
});
