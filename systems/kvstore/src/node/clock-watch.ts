/** Warns of a wrong clock, and sets a store's time back that is ahead, where something confirms the clock. */
import type { ClusterTime } from "@coracle/lease-log";
import type { Logger } from "@coracle/pod";
import { ReplyError } from "../reply.ts";
import { runEvery } from "../shared-timers.ts";

const CHECK_MS = 1000;
/** Clocks that agree differ by up to a second, and so does the store's time after a failover. */
const TOLERANCE_MS = 3000;

export interface WatchedClock {
  time(): ClusterTime;
  storeTimeMs(): number;
  /** Whether this member may change the data now. */
  canWrite(): boolean;
  rewind(): Promise<number | ReplyError>;
}

const OWN_CLOCK_IS_WRONG = "this member's clock differs from the others'; keys expire by theirs";
const STORE_IS_AHEAD =
  "the store's time is ahead of the clock, so no key expires; if the clock is right, run CLOCK RESET";

/** Returns a function that stops the watch. */
export function watchClock(clock: WatchedClock, logger: Pick<Logger, "warn">): () => void {
  const originMs = Math.max(clock.time().nowMs, clock.storeTimeMs()) - performance.now();
  const warnOfOwnClock = onceWhileTrue(OWN_CLOCK_IS_WRONG, logger);
  const warnOfStore = onceWhileTrue(STORE_IS_AHEAD, logger);
  const warnOfRefusal = onceWhileTrue("the store's time is ahead, and can't be set back yet", logger);
  let isRewinding = false;
  return runEvery(CHECK_MS, () => {
    const { nowMs, isConfirmed, witnesses } = clock.time();
    const [offsetMs, aheadMs] = [Date.now() - nowMs, clock.storeTimeMs() - nowMs];
    warnOfOwnClock(Math.abs(offsetMs) > TOLERANCE_MS, { offsetMs });
    // A lone server's witness is its monotonic clock: the time has come back from a jump, and has not fallen behind.
    const isTrusted = isConfirmed || (witnesses === 0 && nowMs > originMs + performance.now() - TOLERANCE_MS);
    const isDue = aheadMs > TOLERANCE_MS && clock.canWrite();
    warnOfStore(isDue && !isTrusted, { aheadMs });
    if (!isDue || !isTrusted || isRewinding) return;
    isRewinding = true;
    void clock.rewind().then((outcome) => {
      isRewinding = false;
      const reason = outcome instanceof ReplyError ? outcome.message : undefined;
      warnOfRefusal(reason !== undefined, { aheadMs, reason });
    });
  });
}

function onceWhileTrue(message: string, logger: Pick<Logger, "warn">) {
  let wasTrue = false;
  return (isTrue: boolean, fields: Readonly<Record<string, unknown>>): void => {
    if (isTrue && !wasTrue) logger.warn(message, fields);
    wasTrue = isTrue;
  };
}
