/**
 * A monotonic clock that includes the time during which the machine was suspended. Linux stops its own monotonic clock
 * then. With that one, a leader that wakes up would believe in a term that the others saw end long ago.
 *
 * Only the uptime includes that time, but reading it takes too long to do it each time. The wall clock jumps whenever a
 * machine wakes up, so the uptime is read only after such a jump. If an administrator or NTP sets the wall clock, the
 * uptime is not affected.
 */
export interface TimeSources {
  /** Never jumps, and stands still while the machine is suspended. */
  monotonicMs(): number;
  wallMs(): number;
  /** Time since the machine was started, including suspension; exact to 10 ms. */
  uptimeMs(): number;
}

/** Shorter jumps are ignored. */
const MIN_JUMP_MS = 50;

/** Returns a clock of milliseconds that never goes back. */
export function bootTimeClock({ monotonicMs, wallMs, uptimeMs }: TimeSources): () => number {
  // Take the largest of three readings: if the process loses its CPU between reading the two clocks, the difference is
  // too small.
  const uptimeOffset = (): number => Math.max(...[1, 2, 3].map(() => uptimeMs() - monotonicMs()));
  const uptimeOffsetAtStart = uptimeOffset();
  let lastWallOffset = wallMs() - monotonicMs();
  let suspendedMs = 0;
  return () => {
    const now = monotonicMs();
    const wallOffset = wallMs() - now;
    if (Math.abs(wallOffset - lastWallOffset) <= MIN_JUMP_MS) return now + suspendedMs;
    lastWallOffset = wallOffset;
    const uptimeGapMs = uptimeOffset() - uptimeOffsetAtStart;
    if (uptimeGapMs - suspendedMs > MIN_JUMP_MS) suspendedMs = uptimeGapMs;
    return monotonicMs() + suspendedMs;
  };
}
