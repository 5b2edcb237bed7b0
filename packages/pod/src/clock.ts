import { uptime } from "node:os";
import { bootTimeClock } from "./boot-time-clock.ts";

/**
 * Time as a pod sees it. Measure durations with `now`, which ignores corrections of the wall clock. `wallMs` is only
 * written into records, for people to read.
 */
export interface PodClock {
  /** Monotonic milliseconds from an arbitrary origin. Time during which the machine was suspended counts, too. */
  now(): number;
  /** Milliseconds since 1970; may jump. */
  wallMs(): number;
  /** Calls `callback` once, after `ms` at the earliest; returns the cancel function. Doesn't keep the process alive. */
  after(ms: number, callback: () => void): () => void;
}

const monotonicMs = (): number => performance.now();

export const systemClock: PodClock = {
  // Other systems don't stop the monotonic clock during suspension.
  now:
    process.platform === "linux"
      ? bootTimeClock({ monotonicMs, wallMs: () => Date.now(), uptimeMs: () => uptime() * 1000 })
      : monotonicMs,
  wallMs: () => Date.now(),
  after(ms, callback) {
    const timer = setTimeout(callback, ms);
    timer.unref();
    return () => clearTimeout(timer);
  },
};
