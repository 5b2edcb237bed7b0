/** What a member says about its witness, the ConfigMap or the Lease that records how far its store has come. */

export const WITNESS_PATH = "/witness";

/** Data that a member waits for. */
export interface MissingData {
  readonly record: string;
  readonly reason: string;
  readonly isOnlyCopy: boolean;
  /** The arguments of `kubectl annotate` for the witness that accept the loss. Undefined if no loss is known. */
  readonly consent?: string | undefined;
  /** The consent works only once the members have restarted. */
  readonly needsRestart?: boolean | undefined;
}

export interface WitnessReport {
  /** Undefined if the pod's settings name none. */
  readonly configMap?: string | undefined;
  /** For a system whose witness is a Lease. Each shard has its own. */
  readonly lease?: string | undefined;
  readonly shard?: number | undefined;
  readonly missing: readonly MissingData[];
  /** Why the ConfigMap could not be read or written at the last attempt. */
  readonly problem?: string | undefined;
}
