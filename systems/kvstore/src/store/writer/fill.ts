/** How full the write-behind buffer is (write-behind.ts). The primary slows its writes by this. */
import { type Size, sumOf } from "./change-size.ts";
import type { DiskGuard } from "./disk-guard.ts";

/** The buffer is full when this much has accumulated while another generation is being written. */
const FULL_BYTES = 32 * 1024 * 1024;
/** It is also full when this many transactions wait, so that the time to write them is bounded too. */
const FULL_TRANSACTIONS = 4;

export type GenerationLimits = Pick<DiskGuard, "maxChanges" | "maxChangeBytes">;

export interface WaitingGeneration extends Size {
  /**
   * How many changes a transaction could hold while this one was gathered. That falls at once to an eighth when the data
   * outgrows the memory. If what waits counted eight times from then on, writes would stop until all of it is written.
   */
  readonly maxCount: number;
}

/** From 0 to 1, for the generations behind the one that is being written. */
export function fillOf(
  waiting: readonly WaitingGeneration[],
  { maxChanges, maxChangeBytes }: GenerationLimits,
): number {
  const { count, sizeBytes } = sumOf(waiting);
  const transactions = waiting.reduce((sum, each) => sum + each.count / each.maxCount, 0);
  const byBytes = sizeBytes / Math.min(FULL_BYTES, 2 * maxChangeBytes);
  return Math.min(1, Math.max(byBytes, count / (2 * maxChanges), transactions / FULL_TRANSACTIONS));
}
