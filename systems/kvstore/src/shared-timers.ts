/**
 * Timers for background checks. Waking an idle process costs more than most checks do, so those with the same delay
 * share one timer. They don't keep the process alive.
 */

interface Batch {
  readonly tasks: Set<() => void>;
  readonly timer: NodeJS.Timeout;
}

const batchesByDelay = new Map<number, Batch>();

/** Runs `task` after `ms`, or earlier with tasks that already wait with the same delay. Returns the cancel function. */
export function runWithin(ms: number, task: () => void): () => void {
  const { tasks, timer } = batchesByDelay.get(ms) ?? beginBatch(ms);
  tasks.add(task);
  return () => {
    tasks.delete(task);
    if (tasks.size > 0 || batchesByDelay.get(ms)?.timer !== timer) return;
    clearTimeout(timer);
    batchesByDelay.delete(ms);
  };
}

/** Runs `task` every `ms`, the first time possibly earlier. Returns the cancel function. */
export function runEvery(ms: number, task: () => void): () => void {
  const run = (): void => {
    cancel = runWithin(ms, run);
    task();
  };
  let cancel = runWithin(ms, run);
  return () => cancel();
}

function beginBatch(ms: number): Batch {
  const tasks = new Set<() => void>();
  const timer = setTimeout(() => {
    batchesByDelay.delete(ms);
    for (const task of tasks) task();
  }, ms).unref();
  const batch = { tasks, timer };
  batchesByDelay.set(ms, batch);
  return batch;
}
