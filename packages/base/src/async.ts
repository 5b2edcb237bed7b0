/** Async primitives: combined AbortSignals, an abortable sleep, and a queue that runs tasks one at a time. */

/** The longest delay of a timer, about 24.8 days. Node.js replaces a longer one with 1 ms. */
export const MAX_TIMER_MS = 2 ** 31 - 1;

/** A signal that aborts when `signal` does, or with a TimeoutError after `ms`. */
export function withTimeout(signal: AbortSignal, ms: number): AbortSignal {
  return anySignal([signal, AbortSignal.timeout(ms)]);
}

/**
 * Like `AbortSignal.any`, for what is done again and again, such as a request. It is kept until one of the signals
 * aborts, so one of them should end with the work. `AbortSignal.any` leaves memory behind in a signal that lives on.
 */
export function anySignal(signals: readonly AbortSignal[]): AbortSignal {
  const first = signals.find(({ aborted }) => aborted);
  if (first) return AbortSignal.abort(first.reason);
  const controller = new AbortController();
  const sets = signals.map(dependantsOf);
  for (const set of sets) set.add(controller);
  controller.signal.addEventListener("abort", () => {
    for (const set of sets) set.delete(controller);
  });
  return controller.signal;
}

const dependants = new WeakMap<AbortSignal, Set<AbortController>>();

/** They share one listener, because adding a listener takes time in proportion to those that a signal has. */
function dependantsOf(signal: AbortSignal): Set<AbortController> {
  const known = dependants.get(signal);
  if (known) return known;
  const controllers = new Set<AbortController>();
  dependants.set(signal, controllers);
  const abortAll = (): void => {
    // Left to the collector, the entries of a burst of requests would grow the table for good.
    dependants.delete(signal);
    for (const controller of controllers) controller.abort(signal.reason);
  };
  signal.addEventListener("abort", abortAll, { once: true });
  return controllers;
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
