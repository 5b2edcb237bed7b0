/** Waits for a worker thread's next message, with an optional watchdog that detects a hung job. */
import type { Worker } from "node:worker_threads";
import { ThreadError } from "../errors.ts";

/** Tells a job that hangs from one that takes long. */
export interface Watchdog {
  /** The thread changes the first number as it works. Without it, `maxStallMs` limits the whole job. */
  readonly progress?: Int32Array;
  readonly maxStallMs: number;
  /** The limit while that number is still 0, as the thread loads its code. Default: `maxStallMs`. */
  readonly maxStartMs?: number;
}

export interface WaitOptions {
  readonly signal?: AbortSignal | undefined;
  readonly watchdog?: Watchdog | undefined;
}

const POLLS_PER_STALL = 10;

/** Counts polls instead of time, so that the thread is not blamed while the whole process is paused. */
export function watch(
  { progress, maxStallMs, maxStartMs = maxStallMs }: Watchdog,
  fail: (error: ThreadError) => void,
): NodeJS.Timeout {
  const read = (): number => (progress ? Atomics.load(progress, 0) : 0);
  let [lastProgress, idlePolls] = [read(), 0];
  return setInterval(() => {
    const currentProgress = read();
    [lastProgress, idlePolls] = [currentProgress, currentProgress === lastProgress ? idlePolls + 1 : 0];
    const limitMs = currentProgress === 0 ? maxStartMs : maxStallMs;
    if (idlePolls === Math.ceil(POLLS_PER_STALL * (limitMs / maxStallMs)))
      fail(new ThreadError("stalled", `it has made no progress for ${limitMs / 1000} s`));
  }, maxStallMs / POLLS_PER_STALL);
}

/**
 * Resolves with the next message of a thread that has not ended yet, or with the reason why none comes: what the thread
 * threw, or a ThreadError. Never rejects, and never ends the thread.
 */
export function nextMessage<T>(worker: Worker, { signal, watchdog }: WaitOptions = {}): Promise<T | Error> {
  // An error that nobody waits for would end the process.
  if (worker.listenerCount("error") === 0) worker.on("error", () => undefined);
  return new Promise((resolve) => {
    const done = (result: T | Error): void => {
      clearInterval(timer);
      worker.off("message", done).off("error", done).off("exit", ended);
      signal?.removeEventListener("abort", aborted);
      resolve(result);
    };
    const ended = (): void => done(new ThreadError("ended", "the thread has ended"));
    const aborted = (): void => done(new ThreadError("aborted", "it was aborted"));
    const timer = watchdog && watch(watchdog, done);
    worker.on("message", done).on("error", done).on("exit", ended);
    signal?.addEventListener("abort", aborted);
    if (signal?.aborted) aborted();
  });
}
