/** Formats the progress line of `coracle drill` for the terminal. Pure. */
import type { DrillProgress } from "@coracle/drill";

/** The drill counts operations in time slices of this length. The newest slice is still being filled. */
const SLICE_MS = 100;
const MIN_REPORTED_GAP_MS = 500;

/** Returns a function to call with each progress of one drill. */
export function createProgressFormatter(): (progress: DrillProgress) => string {
  let lastWriteMs = 0;
  return ({ atMs, slices, leader }) => {
    const last = slices.findLast(({ writes }) => writes > 0);
    if (last) lastWriteMs = last.atMs + SLICE_MS;
    const completeSlices = slices.slice(0, -1);
    const count = completeSlices.reduce((sum, { reads, writes }) => sum + reads + writes, 0);
    const perSecond = Math.round((count * 1_000) / (Math.max(1, completeSlices.length) * SLICE_MS));
    const writeGapMs = atMs - lastWriteMs;
    const silence = writeGapMs > MIN_REPORTED_GAP_MS ? [`${(writeGapMs / 1_000).toFixed(1)} s without a write`] : [];
    return [`${perSecond} operations/s`, `${leader ?? "nobody"} leads`, ...silence].join(", ");
  };
}
