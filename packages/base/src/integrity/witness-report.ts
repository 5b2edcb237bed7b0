/** What a member says about its witness, the ConfigMap that records how far its store has come. */

export const WITNESS_PATH = "/witness";

/** Data that a member waits for. */
export interface MissingData {
  readonly record: string;
  readonly reason: string;
  readonly isOnlyCopy: boolean;
  /** `KEY=VALUE`: the annotation of the ConfigMap that accepts the loss. Undefined if no loss is known. */
  readonly consent?: string | undefined;
}

export interface WitnessReport {
  /** Undefined if the pod's settings name none. */
  readonly configMap?: string | undefined;
  readonly missing: readonly MissingData[];
  /** Why the ConfigMap could not be read or written at the last attempt. */
  readonly problem?: string | undefined;
}
