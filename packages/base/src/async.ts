/** Async primitives: a timeout as an AbortSignal, an abortable sleep, and a queue that runs tasks one at a time. */

/** The longest delay of a timer, about 24.8 days. Node.js replaces a longer one with 1 ms. */
export const MAX_TIMER_MS = 2 ** 31 - 1;

/** A signal that aborts when `signal` does, or with a TimeoutError after `ms`. */
export function withTimeout(signal: AbortSignal, ms: number): AbortSignal {
  const timeout = AbortSignal.timeout(ms);
  // `AbortSignal.any` holds its sources weakly. Node.js 20 collects a timeout without a listener, which then never fires.
  timeout.addEventListener("abort", ignore, { once: true });
  return AbortSignal.any([signal, timeout]);
}

/** Resolves with true after `ms`, or at once with false if `signal` aborts. */
export function pause(ms: number, signal?: AbortSignal): Promise<boolean> {
  return new Promise((resolve) => {
    if (signal?.aborted) return resolve(false);
    const finish = (slept: boolean) => {
      clearTimeout(timer);
      signal?.removeEventListener("abort", onAbort);
      resolve(slept);
    };
    const onAbort = () => finish(false);
    const timer = setTimeout(finish, ms, true);
    signal?.addEventListener("abort", onAbort, { once: true });
  });
}

/** Returns a function that runs tasks one after the other, in the order in which it was called. */
export function createSerialQueue(): <T>(task: () => Promise<T>) => Promise<T> {
  let last: Promise<void> = Promise.resolve();
  return (task) => {
    const result = last.then(task);
    // Keep nothing of the result, which may be large.
    last = result.then(ignore, ignore);
    return result;
  };
}

const ignore = (): void => undefined;
