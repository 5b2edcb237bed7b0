/** Formats the progress line of `coracle drill` for the terminal. Pure. */
import type { DrillProgress } from "@coracle/drill";

const SLICE_MS = 100;
/** Shorter pauses between writes are ordinary. */
const PAUSE_MS = 500;

/** Returns a function to call with each progress of one drill. */
export function createProgressFormatter(): (progress: DrillProgress) => string {
  let lastWriteMs = 0;
  return ({ atMs, slices, leader }) => {
    const last = slices.findLast(({ writes }) => writes > 0);
    if (last) lastWriteMs = last.atMs + SLICE_MS;
    // The last slice is not complete.
    const whole = slices.slice(0, -1);
    const count = whole.reduce((sum, { reads, writes }) => sum + reads + writes, 0);
    const perSecond = Math.round((count * 1_000) / (Math.max(1, whole.length) * SLICE_MS));
    const silentMs = atMs - lastWriteMs;
    const silence = silentMs > PAUSE_MS ? [`${(silentMs / 1_000).toFixed(1)} s without a write`] : [];
    return [`${perSecond} operations/s`, `${leader ?? "nobody"} leads`, ...silence].join(", ");
  };
}
