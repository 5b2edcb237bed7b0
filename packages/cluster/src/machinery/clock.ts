/** The real clock. Its timers don't keep the process alive. */
import { inBackground } from "./background.ts";
import type { Clock } from "./types.ts";

export const systemClock: Clock = {
  now: () => Date.now(),
  after(ms, callback) {
    const timer = setTimeout(inBackground, ms, callback);
    timer.unref();
    return () => clearTimeout(timer);
  },
};
