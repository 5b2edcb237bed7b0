/** The exponential back-off between a container's restarts, as in CrashLoopBackOff. */
import type { KubeletTiming } from "../options.ts";

export type BackoffTiming = Pick<KubeletTiming, "backoffBaseMs" | "backoffMaxMs" | "backoffResetMs">;

/** How long to wait before the next attempt; 0 for the first one after a success. */
export interface Backoff {
  readonly delayMs: number;
}

export const noBackoff: Backoff = { delayMs: 0 };

/** The back-off after another failure: the delay doubles, up to the limit. */
export const nextBackoff = ({ delayMs }: Backoff, timing: BackoffTiming): Backoff => ({
  delayMs: delayMs === 0 ? timing.backoffBaseMs : Math.min(delayMs * 2, timing.backoffMaxMs),
});

/**
 * The back-off after a container ended that had run for `ranMs`. As in Kubernetes, the first restart is immediate. A
 * container that ran for `backoffResetMs` counts as healthy, so the back-off starts again.
 */
export function backoffAfterExit(backoff: Backoff | undefined, ranMs: number, timing: BackoffTiming): Backoff {
  if (backoff === undefined || ranMs >= timing.backoffResetMs) return noBackoff;
  return nextBackoff(backoff, timing);
}
