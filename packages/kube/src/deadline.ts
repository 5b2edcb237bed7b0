/** Combines a request's timeout and the caller's AbortSignal into one signal. */
import { KubeError } from "./errors.ts";

interface DeadlineOptions {
  /** What is being done; used in the error's message. */
  readonly what: string;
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

export function deadline({ what, timeoutMs, signal }: DeadlineOptions): Deadline {
  const controller = new AbortController();
  const timer = setTimeout(
    () => controller.abort(new KubeError("timeout", `${what}: no answer within ${Math.round(timeoutMs)} ms`)),
    timeoutMs,
  );
  const onAbort = () =>
    controller.abort(new KubeError("aborted", `${what}: given up by the caller`, { cause: signal?.reason }));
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
