import type { DiskCode, ElectionReport, WitnessReport } from "@coracle/base/integrity";
import type { PodlessClaim } from "../deployment/podless-claims.ts";

/** A pod with data, as the cluster and the pod itself describe it. */
export interface Member {
  readonly name: string;
  /** The container of its server. It tells sequencers from signers. */
  readonly container: string;
  /** Undefined without shards, and for a pod that has not yet said which is its own. */
  readonly shard?: number | undefined;
  /** The shard that its name gives it. Undefined if the layout has no such pod. */
  readonly namedShard?: number | undefined;
  readonly claims: readonly string[];
  readonly isReady: boolean;
  readonly hasAnswered: boolean;
  readonly problem?: string | undefined;
  readonly problemCode?: DiskCode | undefined;
  /** Undefined if it does not say, as before 0.5.0. */
  readonly appliedIndex?: number | undefined;
  readonly election?: ElectionReport | undefined;
  readonly witness?: WitnessReport | undefined;
}

export interface LeftClaim extends PodlessClaim {
  /** Undefined if the layout has no such pod. */
  readonly shard: number | undefined;
}

export type Annotations = Readonly<Record<string, string>>;

/** All that a plan is made from. The names of objects are the installation's, and never a pod's word. */
export interface Survey {
  readonly members: readonly Member[];
  /** The PVCs without a pod. */
  readonly claims: readonly LeftClaim[];
  readonly configMap: string;
  /** That of shard 0. Undefined if the system elects without a Lease. */
  readonly lease?: string | undefined;
  /** The Leases that exist, by name. */
  readonly leases: ReadonlyMap<string, Annotations>;
  /**
   * Whether the Lease says that the members are a standby, which was never promoted. They then form a group without
   * data, and keep their copies of the source beside it. So a loss of that group's data loses nothing.
   */
  readonly isStandby?: boolean;
}

/** An operator's consent for one group of members. */
export interface Step {
  readonly kind: "configmap" | "lease";
  readonly name: string;
  /** Null removes one. */
  readonly annotations: Readonly<Record<string, string | null>>;
  /** The Lease's in-sync record, without its commit position. With another, the consent would give up other data. */
  readonly inSync?: string | undefined;
  /** They have answered, and wait for this step. */
  readonly members: readonly string[];
  /** They belong to the group, and have not answered. */
  readonly silent: readonly string[];
  /** Those of them that run, but can't say yet what their disks have. */
  readonly opening?: readonly string[];
  readonly needsRestart?: boolean;
  /** Set if one of several shards begins empty. It then does not know which slots were its own. */
  readonly emptiedShard?: number | undefined;
  /** What the members report, as sentences. */
  readonly findings: readonly string[];
}
