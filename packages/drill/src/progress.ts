/** Reports the progress of a running drill (a fault-injection test) to a callback, for live displays. */
import type { FaultRun } from "./fault-run.ts";
import type { FaultReport } from "./faults/types.ts";
import type { HistoryRecorder, TimeSlice } from "./recorder.ts";
import type { TermTracker } from "./terms.ts";
import type { CheckOptions } from "./verdict.ts";

export interface DrillProgress {
  /** Milliseconds since the start of the drill. */
  readonly atMs: number;
  /** Operation counts per 100 ms since the last call. The last slice is incomplete, and is sent again next time. */
  readonly slices: readonly TimeSlice[];
  /** All faults so far. The last one may still be in force. */
  readonly faults: readonly FaultReport[];
  readonly leader: string | undefined;
}

const PERIOD_MS = 250;

/** Calls `notify` several times a second. Returns the function that ends this, after a last call. */
export function followProgress(
  notify: ((progress: DrillProgress) => void) | undefined,
  recorder: HistoryRecorder<unknown, unknown>,
  run: FaultRun,
  terms: TermTracker,
): () => void {
  if (!notify) return () => {};
  let nextSlice = 0;
  const report = (): void => {
    const slices = recorder.slices(nextSlice);
    nextSlice += slices.length - 1;
    notify({ atMs: recorder.now(), slices, faults: run.reportsWithCurrent(), leader: terms.leader() });
  };
  const timer = setInterval(report, PERIOD_MS);
  return () => {
    clearInterval(timer);
    report();
  };
}

const CHECK_PERIOD_MS = 3000;

/** Reports a line every few seconds while a history is checked. */
export function checkProgress(report: (line: string) => void): NonNullable<CheckOptions["onProgress"]> {
  let reportedAt = performance.now();
  return ({ key, keys, steps }) => {
    if (performance.now() - reportedAt < CHECK_PERIOD_MS) return;
    reportedAt = performance.now();
    report(`checking key ${key} of ${keys}${steps > 0 ? `: ${steps.toLocaleString("en")} steps so far` : ""}`);
  };
}
