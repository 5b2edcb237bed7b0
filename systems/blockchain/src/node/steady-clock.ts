/**
 * A wall clock that does not follow a forward jump of the system clock at once.
 *
 * A miner whose clock is an hour ahead makes blocks that nobody accepts for an hour, and continues on top of them even
 * when its clock is right again. So after a jump, time continues by the monotonic clock. The jump is accepted once it
 * has lasted, or once a block with proof of work confirms it, as after the machine was suspended.
 *
 * Steps back are accepted at once: they only make the node accept new blocks later. A clock that is already wrong when
 * the node starts is not noticed.
 */
import type { PodClock } from "@coracle/pod";

/** Smaller jumps are ordinary corrections of the clock. */
const MIN_JUMP_MS = 60_000;
const ACCEPT_AFTER_MS = 15 * 60_000;

export interface SteadyClock extends PodClock {
  /** Accepts a pending jump if `timeMs` is at most `aheadMs` ahead of the system clock. Returns whether it did. */
  confirm(timeMs: number, aheadMs: number): boolean;
}

export function steadyClock(clock: PodClock): SteadyClock {
  let anchor = { wallMs: clock.wallMs(), atMs: clock.now() };
  /** When the wall clock jumped, by the monotonic clock. */
  let jumpedAtMs: number | undefined;
  const adoptWallTime = (wallMs: number): number => {
    anchor = { wallMs, atMs: clock.now() };
    jumpedAtMs = undefined;
    return wallMs;
  };
  const wallMs = (): number => {
    const [systemMs, now] = [clock.wallMs(), clock.now()];
    const steadyMs = anchor.wallMs + (now - anchor.atMs);
    if (systemMs - steadyMs <= MIN_JUMP_MS) return adoptWallTime(systemMs);
    jumpedAtMs ??= now;
    return now - jumpedAtMs < ACCEPT_AFTER_MS ? steadyMs : adoptWallTime(systemMs);
  };
  return {
    ...clock,
    wallMs,
    confirm(timeMs, aheadMs) {
      const isHeldBack = wallMs() < clock.wallMs() - MIN_JUMP_MS;
      if (!isHeldBack || timeMs > clock.wallMs() + aheadMs) return false;
      adoptWallTime(clock.wallMs());
      return true;
    },
  };
}
