/** What the agent says of a store that a standby has replaced, or that began as one. */
import type { PromotionKind } from "../format/records.ts";

/** `AgentStatus.succession`. Absent for a store that has never met a promotion. */
export interface SuccessionStatus {
  /** Set if the store began as a standby. */
  readonly promotion?: { readonly kind: PromotionKind; readonly parent: string; readonly atMs: number } | undefined;
  /** Set if another store is to serve in its place. */
  readonly successor?: Successor | undefined;
  /** Whether the store that it has replaced still writes its archive, and has not said that it is closed. */
  readonly isParentServing: boolean;
  /** Whether it can't write to that store's archive, which would have it close itself. */
  readonly isParentUntold?: boolean | undefined;
  /** Sentences for the operator, about all of this. */
  readonly notes: readonly string[];
}

export interface Successor {
  readonly store: string;
  /** Such as "cluster 3f9c1d07b2e84a65, namespace kvstore, installation kvstore". */
  readonly place: string;
  readonly claimedAtMs: number;
  /** Whether this store's members are closed, and all their writes are archived. */
  readonly isClosed: boolean;
  /** The writes that only this store has. Null until it is closed, and the successor is promoted. */
  readonly lacks: readonly LackedWrites[] | null;
}

export interface LackedWrites {
  readonly shard: number;
  readonly firstIndex: number;
  readonly lastIndex: number;
  readonly fromMs: number;
  readonly toMs: number;
}
