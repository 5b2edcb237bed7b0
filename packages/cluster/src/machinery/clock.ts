/** The real clock. Its timers don't keep the process alive. */
import { MAX_TIMER_MS } from "@coracle/base/async";
import { inBackground } from "./background.ts";
import type { Clock } from "./types.ts";

export const systemClock: Clock = {
  now: () => Date.now(),
  after(ms, callback) {
    let timer: NodeJS.Timeout;
    const wait = (remainingMs: number): void => {
      const next = remainingMs > MAX_TIMER_MS ? () => wait(remainingMs - MAX_TIMER_MS) : callback;
      timer = setTimeout(inBackground, Math.min(remainingMs, MAX_TIMER_MS), next);
      timer.unref();
    };
    wait(ms);
    return () => clearTimeout(timer);
  },
};
