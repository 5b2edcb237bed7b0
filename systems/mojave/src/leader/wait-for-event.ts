/**
 * Resolves after this many milliseconds, when the signal aborts, or when `subscribe` calls the listener. Removes all
 * listeners and timers.
 */
export function waitForEvent(
  maxMs: number,
  signal: AbortSignal,
  subscribe: (wake: () => void) => () => void,
): Promise<void> {
  return new Promise((resolve) => {
    if (signal.aborted) return resolve();
    const end = () => {
      clearTimeout(timer);
      unsubscribe();
      signal.removeEventListener("abort", end);
      resolve();
    };
    const timer = setTimeout(end, maxMs);
    const unsubscribe = subscribe(end);
    signal.addEventListener("abort", end);
  });
}
