/** Faults as objects of the API: `faults.coracle.dev/v1`. They are cluster-scoped, so that none can be overlooked. */

export const FAULT_RESOURCE = "faults.faults.coracle.dev";
export const FAULT_API_VERSION = "faults.coracle.dev/v1";
/** Is "true" on the NetworkPolicy of a partition that resets open connections. */
export const RESET_ANNOTATION = "faults.coracle.dev/reset";
/** On a pod: patterns, separated by commas, of the files that no fault may damage. */
export const KEEP_ANNOTATION = "faults.coracle.dev/keep";
/** On a fault that is armed: makes it strike now. */
export const STRIKE_ANNOTATION = "faults.coracle.dev/strike";

/**
 * `Active`: the fault is in effect. `Over`: it has done its work, or its time is over; it stays listed for another
 * minute. `Failed`: it could not be injected. `Armed`: it will strike after its `afterMs`, unless it is cleared.
 */
export type FaultPhase = "Armed" | "Active" | "Over" | "Failed";

export interface FileDamage {
  /** As `VOLUME/folder/file`. */
  readonly file: string;
  /** Of the first byte that changed. Absent if the file was replaced, renamed or removed. */
  readonly offset?: number | undefined;
  /** Such as "bit 3 flipped". */
  readonly change: string;
}

export interface PodDamage extends FileDamage {
  readonly pod: string;
}

export interface FaultStatus {
  readonly phase: FaultPhase;
  /** What was affected when the fault was injected: pods as `namespace/name`, nodes by name. */
  readonly affected?: readonly string[];
  /** The first 100 files that a storage fault has changed. */
  readonly damage?: readonly PodDamage[];
  /** Why it was not injected. With `force`, why it may have no effect. */
  readonly message?: string;
  /** RFC 3339. */
  readonly startTime?: string;
  readonly endTime?: string;
}

/** Where the API server serves `IneffectiveFaults`. */
export const INEFFECTIVE_FAULTS_PATH = "/coracle/ineffective-faults";

/** The kinds of faults that would not affect a pod's programs, by its `namespace/name`. */
export type IneffectiveFaults = Readonly<Record<string, readonly string[]>>;
