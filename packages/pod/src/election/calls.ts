import type { PodClock } from "../clock.ts";
import { ElectionError } from "../errors.ts";

/**
 * Runs a call with a deadline on the injected clock. If the call ignores its signal, it is abandoned, so that the
 * election never hangs.
 */
export async function withTimeout<T>(
  operation: string,
  clock: PodClock,
  timeoutMs: number,
  stop: AbortSignal,
  run: (signal: AbortSignal) => Promise<T>,
): Promise<T> {
  const controller = new AbortController();
  let giveUp: (reason: unknown) => void = () => undefined;
  const givenUp = new Promise<never>((_, reject) => {
    giveUp = (reason) => {
      controller.abort(reason);
      reject(reason);
    };
  });
  const cancel = clock.after(timeoutMs, () =>
    giveUp(new ElectionError("deadline", `${operation}: no answer within ${Math.round(timeoutMs)} ms`)),
  );
  const onStop = () => giveUp(stop.reason);
  stop.addEventListener("abort", onStop, { once: true });
  try {
    if (stop.aborted) throw stop.reason;
    return await Promise.race([run(controller.signal), givenUp]);
  } finally {
    cancel();
    stop.removeEventListener("abort", onStop);
    givenUp.catch(() => undefined);
  }
}
