/** Deprecated aliases of renamed exports. */

import type { EarlyTakeoverRules, LeaderElection, ObservedLease } from "./types.ts";

/** @deprecated Use `LeaderElection`. */
export type Arbiter = LeaderElection;
/** @deprecated Use `ObservedLease`. */
export type ArbiterRecord = ObservedLease;
/** @deprecated Use `EarlyTakeoverRules`. */
export type EarlyRules = EarlyTakeoverRules;
