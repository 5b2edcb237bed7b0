/** The lease duration, renew deadline and retry period of a leader election. */

import { defined } from "@coracle/base";
import { durationAsCount } from "@coracle/base/duration";
import { ElectionError } from "../errors.ts";
import type { ElectionTiming } from "./types.ts";

/** The three times in the same proportions as in client-go: 15 s, 10 s, 2 s. */
export const electionTiming = (leaseDurationMs = 15_000): ElectionTiming => ({
  leaseDurationMs,
  renewDeadlineMs: (leaseDurationMs * 2) / 3,
  retryPeriodMs: (leaseDurationMs * 2) / 15,
});

/** Reads `LEASE_TTL_SECONDS`. Throws ElectionError `config` unless it is a whole number from 1 to 3600. */
export function electionTimingFromEnv(env: Readonly<Record<string, string | undefined>> = process.env): ElectionTiming {
  const seconds = Number(durationAsCount(env.LEASE_TTL_SECONDS || "15", "s"));
  if (Number.isInteger(seconds) && seconds >= 1 && seconds <= 3600) return electionTiming(seconds * 1000);
  throw new ElectionError("config", `LEASE_TTL_SECONDS must be from 1 to 3600, not "${env.LEASE_TTL_SECONDS}"`);
}

/**
 * A holder stops `renewDeadlineMs` after it sent its last renewal, by its own clock. Others take over `leaseDurationMs`
 * after they saw that renewal, by their clocks. If every clock runs within 10 % of true time, the worst ratio is 1.1 /
 * 0.9, about 1.22. This margin covers it.
 */
const CLOCK_MARGIN = 1.25;

/** Fills in missing times in proportion to the duration, and refuses combinations that are not safe. */
export function resolveTiming(given: Partial<ElectionTiming> = {}): ElectionTiming {
  const timing = { ...electionTiming(given.leaseDurationMs), ...defined(given) };
  const { leaseDurationMs, renewDeadlineMs, retryPeriodMs } = timing;
  if (!(leaseDurationMs >= 1000)) refuse("a Lease lasts at least one second", timing);
  if (!(renewDeadlineMs * CLOCK_MARGIN <= leaseDurationMs))
    refuse("the renew deadline must leave a fifth of the lease duration", timing);
  if (!(retryPeriodMs > 0 && retryPeriodMs * 2 <= renewDeadlineMs))
    refuse("two retries must fit into the renew deadline", timing);
  return timing;
}

function refuse(rule: string, timing: ElectionTiming): never {
  throw new ElectionError("config", `election timing ${JSON.stringify(timing)}: ${rule}`);
}
