/**
 * Paces the default plan by work, and not by time. A slow machine gets through few operations in a burst of fixed length,
 * and a fault that meets none shows nothing.
 */
import type { Load } from "./load.ts";
import type { HistoryRecorder } from "./recorder.ts";
import type { PendingReason } from "./wait.ts";

/** The load runs at full speed for at least this long before each fault, and again once it is in force. */
export const BURST_MS = 300;
/** Before a fault, and again after its failover. */
const WRITES_PER_BURST = 20;

/** All clients together, as the faults see them. */
export interface LoadUnderFaults extends Pick<Load, "burst" | "audit"> {
  hasAnomaly(): boolean | Promise<boolean>;
  /** Whether the workloads have done the work that should come before the first fault. */
  hasOpened?(): boolean;
}

export interface Pacing {
  readonly load: Pick<Load, "burst">;
  readonly recorder: Pick<HistoryRecorder<unknown, unknown>, "now" | "writeTimes">;
  readonly limitMs: number;
  wait(missing: PendingReason): Promise<void>;
}

/** Keeps the load at full speed until `isDone`. Resolves with false if `limitMs` is over before. */
export async function burstUntil({ load, recorder, limitMs, wait }: Pacing, what: string, isDone: () => boolean) {
  const endsAt = recorder.now() + limitMs;
  await wait(() => {
    if (isDone() || recorder.now() > endsAt) return undefined;
    load.burst(BURST_MS);
    return what;
  });
  return isDone();
}

/** Resolves with whether enough writes were acknowledged since `sinceMs`. */
export function burstOfWrites(pacing: Pacing, sinceMs: number): Promise<boolean> {
  const isDone = () => (pacing.recorder.writeTimes.at(-WRITES_PER_BURST) ?? -Infinity) >= sinceMs;
  pacing.load.burst(BURST_MS);
  return burstUntil(pacing, `${WRITES_PER_BURST} writes to be acknowledged`, isDone);
}
