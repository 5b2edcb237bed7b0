import { formatBytes } from "./units.ts";

const REPORT_INTERVAL_MS = 2000;

/** Returns a function that adds up bytes, and reports their sum every two seconds. */
export function countBytes(report: (sum: string) => void): (sizeBytes: number) => void {
  let sumBytes = 0;
  let reportedAtMs = performance.now();
  return (sizeBytes) => {
    sumBytes += sizeBytes;
    if (performance.now() - reportedAtMs < REPORT_INTERVAL_MS) return;
    reportedAtMs = performance.now();
    report(formatBytes(sumBytes));
  };
}
