/**
 * Cooperative scheduling of long work, written as generators (`Steps`). One command may delete every key, and one read
 * may ask for all of them, and heartbeats must not wait for that. Short work is done at once. Longer work continues
 * beside everything else, with a limited number of keys in each turn of the event loop. All such work in the process
 * shares one queue. So the more there is, the longer each part takes, but no turn gets longer.
 */

/** A generator that yields its cost since the last `yield`, in keys touched. Any `yield` may pause the work. */
export type Steps<T> = Generator<number, T, void>;

/** Maximum number of keys that one step may touch. */
export const STEP_KEYS = 256;
/** This many bytes count as one key. */
export const BYTES_PER_KEY = 4096;
/** How many keys are handled before the rest of the work is deferred. */
export const FIRST_KEYS = 2 * STEP_KEYS;
/** How many keys a deferred job handles in one turn of the event loop. */
export const TURN_KEYS = 8 * STEP_KEYS;

interface Job {
  readonly steps: Steps<unknown>;
  readonly resolve: (value: unknown) => void;
  readonly reject: (error: unknown) => void;
  readonly onTurn: (() => void) | undefined;
}

/**
 * The log's commands come first, because everyone waits for them. Reads keep what they have found until they are done,
 * so only a few run at the same time. All other jobs run round-robin.
 */
const queues: Readonly<Record<"log" | "read" | "other", Job[]>> = { log: [], read: [], other: [] };
const READS_AT_ONCE = 8;
let isScheduled = false;

/**
 * Returns the result, or a promise of it if it takes longer. Throws or rejects like the steps. Calls `onTurn` in each
 * later turn in which the work goes on.
 */
export function runInSlices<T>(
  steps: Steps<T>,
  kind: keyof typeof queues = "other",
  onTurn?: () => void,
): T | Promise<T> {
  const first = advance(steps, FIRST_KEYS);
  if (first.done === true) return first.value;
  return new Promise<T>((resolve, reject) => {
    const job: Job = { steps, resolve: (value) => resolve(value as T), reject, onTurn };
    queues[kind].push(job);
    schedule();
  });
}

/** Resolves in a later turn, shared with all other long work. For work that can't be written as `Steps`. */
export async function nextTurn(): Promise<void> {
  await runInSlices(
    (function* () {
      yield FIRST_KEYS;
    })(),
  );
}

function advance<T>(steps: Steps<T>, maxKeys: number): IteratorResult<number, T> {
  let keys = 0;
  for (;;) {
    const result = steps.next();
    if (result.done === true) return result;
    keys += result.value;
    if (keys >= maxKeys) return result;
  }
}

function schedule(): void {
  if (isScheduled) return;
  isScheduled = true;
  setImmediate(() => {
    isScheduled = false;
    const { log, read, other } = queues;
    advanceQueue(log);
    advanceQueue(read, READS_AT_ONCE);
    advanceQueue(other);
    if (log.length + read.length + other.length > 0) schedule();
  });
}

/** Advances the first job, and requeues it so that the first `atOnce` jobs run round-robin while the rest wait. */
function advanceQueue(queue: Job[], atOnce = Number.POSITIVE_INFINITY): void {
  const job = queue.shift();
  if (job === undefined) return;
  job.onTurn?.();
  try {
    const result = advance(job.steps, TURN_KEYS);
    if (result.done === true) job.resolve(result.value);
    else queue.splice(atOnce - 1, 0, job);
  } catch (error) {
    job.reject(error);
  }
}
