/** Combines a request's timeout and the caller's AbortSignal into one signal. */
import { KubeError } from "./errors.ts";

interface DeadlineOptions {
  /** Names the request in error messages. */
  readonly operation: string;
  readonly timeoutMs: number;
  readonly signal?: AbortSignal | undefined;
}

/** A signal that aborts with a `KubeError`: `aborted` if the caller's signal aborts, `timeout` if the time is over. */
export interface Deadline {
  readonly signal: AbortSignal;
  /** Removes the time limit and stops listening to the caller's signal. */
  clear(): void;
  /** Removes only the time limit. The caller's signal still counts. */
  clearTimer(): void;
}

export function deadline({ operation, timeoutMs, signal }: DeadlineOptions): Deadline {
  const controller = new AbortController();
  const timer = setTimeout(
    () => controller.abort(new KubeError("timeout", `${operation}: no answer within ${Math.round(timeoutMs)} ms`)),
    timeoutMs,
  );
  const onAbort = () =>
    controller.abort(new KubeError("aborted", `${operation}: given up by the caller`, { cause: signal?.reason }));
  if (signal?.aborted) onAbort();
  signal?.addEventListener("abort", onAbort, { once: true });
  const clearTimer = () => clearTimeout(timer);
  return {
    signal: controller.signal,
    clearTimer,
    clear() {
      clearTimer();
      signal?.removeEventListener("abort", onAbort);
    },
  };
}
