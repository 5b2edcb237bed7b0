/** Holds long background work to a share of the time. */
import { setImmediate } from "node:timers/promises";
import { pause } from "../async.ts";

/**
 * Await this after every few milliseconds of work. `progress` is from 0 to 1. It may take seconds, so hold no lock or
 * read transaction meanwhile. Rejects if the work shall end.
 */
export type Pace = (progress?: number) => Promise<void>;

/** Work goes on for this long without a pause. */
const SLICE_MS = 4;
/** Time spent waiting for a disk or a peer counts as work. This keeps one long wait from stopping the work for minutes. */
const MAX_PAUSE_MS = 3000;

/** `share` is above 0 and at most 1. With 1, it only lets the event loop run. Rejects with the signal's reason. */
export function createPace(
  share: number | (() => number),
  signal?: AbortSignal,
  onProgress?: (progress: number) => void,
): Pace {
  let resumedAt = performance.now();
  return async (progress) => {
    if (progress !== undefined) onProgress?.(progress);
    const workedMs = performance.now() - resumedAt;
    if (workedMs >= SLICE_MS) {
      const allowed = typeof share === "number" ? share : share();
      await (allowed < 1 ? pause(Math.min(workedMs / allowed - workedMs, MAX_PAUSE_MS), signal) : setImmediate());
      resumedAt = performance.now();
    }
    signal?.throwIfAborted();
  };
}

/** For work that nothing else waits behind, such as a check before a start. */
export const unpaced: Pace = async () => {};

/** The pace for one stage of the work, whose own progress from 0 to 1 is that from `from` to `to` of the whole. */
export const partOf =
  (pace: Pace, from: number, to: number): Pace =>
  (progress) =>
    pace(progress === undefined ? undefined : from + Math.min(progress, 1) * (to - from));
