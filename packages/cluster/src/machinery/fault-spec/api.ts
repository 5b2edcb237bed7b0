/** Faults as objects of the API: `faults.coracle.dev/v1`. They are cluster-scoped, so that none can be overlooked. */

export const FAULT_RESOURCE = "faults.faults.coracle.dev";
export const FAULT_API_VERSION = "faults.coracle.dev/v1";
/** Is "true" on the NetworkPolicy of a partition that resets open connections. */
export const RESET_ANNOTATION = "faults.coracle.dev/reset";

/**
 * `Active`: the fault is in effect. `Over`: it has done its work, or its time is over; it stays listed for another
 * minute. `Failed`: it could not be injected.
 */
export type FaultPhase = "Active" | "Over" | "Failed";

export interface FaultStatus {
  readonly phase: FaultPhase;
  /** What was affected when the fault was injected: pods as `namespace/name`, nodes by name. */
  readonly affected?: readonly string[];
  /** Why it was not injected. With `force`, why it may have no effect. */
  readonly message?: string;
  /** RFC 3339. */
  readonly startTime?: string;
  readonly endTime?: string;
}
