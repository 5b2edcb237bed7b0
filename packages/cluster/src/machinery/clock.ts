/** About 24.8 days. Node.js fires a longer timer at once. */
const MAX_TIMER_MS = 2 ** 31 - 1;

/** The real clock. Its timers don't keep the process alive. */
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
