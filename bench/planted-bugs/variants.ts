/** How each bug is deployed, and what the drill must call it. */
import type { Bug } from "./service/bugs.ts";

export interface Variant {
  /** The right names for the first anomaly. Empty for a service that must pass. */
  readonly anomalies: readonly string[];
  /** Writing a value twice changes nothing, so some bugs show only in a counter. */
  readonly isCounter?: true;
  /** Replicas would repair the damage. */
  readonly isSingle?: true;
}

export type VariantName = Bug | "correct" | "correct-counter" | "correct-single";

export const VARIANTS: Readonly<Record<VariantName, Variant>> = {
  "stale-read": { anomalies: ["stale-read"] },
  "follower-read": { anomalies: ["stale-read"] },
  "wall-clock-lease": { anomalies: ["stale-read"] },
  "dirty-read": { anomalies: ["dirty-read"] },
  "no-fsync": { anomalies: ["lost-write"] },
  "torn-log": { anomalies: ["lost-write"], isSingle: true },
  "partial-snapshot": { anomalies: ["lost-write"] },
  "no-replication": { anomalies: ["lost-write"] },
  "async-replication": { anomalies: ["lost-write"] },
  "split-brain": { anomalies: ["split-brain"] },
  "lagging-elected": { anomalies: ["lost-write"] },
  "empty-elected": { anomalies: ["lost-write"] },
  "retry-twice": { anomalies: ["duplicate-write"], isCounter: true },
  // Two increments that get the same number also leave the counter too low at the end.
  "lost-update": { anomalies: ["lost-update", "lost-write"], isCounter: true },
  correct: { anomalies: [] },
  "correct-counter": { anomalies: [], isCounter: true },
  "correct-single": { anomalies: [], isSingle: true },
};

export const variantNames = Object.keys(VARIANTS) as VariantName[];
