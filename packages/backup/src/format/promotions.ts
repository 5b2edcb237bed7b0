/**
 * The records by which stores in different clusters agree on which of them serves. They are in `SYSTEM/_promotions/`, which
 * no store can be named, and are never changed or deleted. ../succession/decide.ts says what follows from them.
 */
import type { Location } from "../location.ts";
import type { Position } from "../source.ts";
import type { RecordName } from "./names.ts";

export type PromotionKind = "failover" | "planned" | "rehearsal";

/** Says that one store of a line is to serve, and all others are to close. The last claim counts. */
export interface Claim extends RecordName {
  readonly store: string;
  readonly location: Location;
  /** The store, and all whose place it takes. */
  readonly line: readonly string[];
  /** The id of the promotion. Absent if a closed store is opened again. */
  readonly job?: string | undefined;
}

export interface ShardEnd {
  readonly shard: number;
  readonly timeline: string;
  readonly position: Position;
  /** The log up to here has all that was acknowledged by this time. */
  readonly untilMs: number;
}

/** How much of a store's log there is: in the store that has closed, or in the one that was promoted. */
export interface Cut {
  readonly store: string;
  readonly shards: readonly ShardEnd[];
}

/** What the members keep of their promotion, so that its records can be written later if the bucket is away. */
export interface PromotionFacts {
  readonly kind: PromotionKind;
  /** A rehearsal has none. */
  readonly claim?: Claim | undefined;
  readonly cut: Cut;
  readonly atMs: number;
}
