/**
 * A wall clock that does not follow a forward jump of the system clock at once.
 *
 * A miner whose clock is an hour ahead makes blocks that nobody accepts for an hour, and continues on top of them even
 * when its clock is right again. So after a leap, time continues by the monotonic clock. The leap is accepted once it
 * has lasted, or once a block with proof of work confirms it, as after the machine was suspended.
 *
 * Steps back are accepted at once: they only make the node accept new blocks later. A clock that is already wrong when
 * the node starts is not noticed.
 */
import type { PodClock } from "@coracle/pod";

/** Smaller leaps are ordinary corrections of the clock. */
const LEAP_MS = 60_000;
const BELIEVED_AFTER_MS = 15 * 60_000;

export interface SteadyClock extends PodClock {
  /**
   * Whether accepting a leap that is being held back would put `timeMs` at most `aheadMs` ahead of now. If so, the leap
   * is accepted.
   */
  confirm(timeMs: number, aheadMs: number): boolean;
}

export function steadyClock(clock: PodClock): SteadyClock {
  let anchor = { wallMs: clock.wallMs(), atMs: clock.now() };
  /** When the wall clock leapt, by the monotonic clock. */
  let leaptAtMs: number | undefined;
  const adoptWallTime = (wallMs: number): number => {
    anchor = { wallMs, atMs: clock.now() };
    leaptAtMs = undefined;
    return wallMs;
  };
  const wallMs = (): number => {
    const [shown, now] = [clock.wallMs(), clock.now()];
    const steady = anchor.wallMs + (now - anchor.atMs);
    if (shown - steady <= LEAP_MS) return adoptWallTime(shown);
    leaptAtMs ??= now;
    return now - leaptAtMs < BELIEVED_AFTER_MS ? steady : adoptWallTime(shown);
  };
  return {
    ...clock,
    wallMs,
    confirm(timeMs, aheadMs) {
      const isHeldBack = wallMs() < clock.wallMs() - LEAP_MS;
      if (!isHeldBack || timeMs > clock.wallMs() + aheadMs) return false;
      adoptWallTime(clock.wallMs());
      return true;
    },
  };
}
