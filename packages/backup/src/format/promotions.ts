/**
 * The records by which stores in different clusters agree on which of them serves. They are in `SYSTEM/_promotions/`, which
 * no store can be named, and are never changed or deleted. ../succession/decide.ts says what follows from them.
 */
import { oneLineEach } from "@coracle/base/quote";
import type { Location } from "../location.ts";
import type { Position } from "../source.ts";
import { isCount, isLocation, isPosition, isText, isTime, listOf, matches, optional, shape } from "./checks.ts";
import { type RecordName, recordName, STORE_ID } from "./names.ts";
import { decodeRecord, type PromotionKind } from "./records.ts";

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
  /** The time of the newest write up to here, or 0 if that is not known. */
  readonly writtenMs: number;
}

/** How much of a store's log there is: in the store that has closed, or in the one that was promoted. */
export interface Cut {
  readonly store: string;
  readonly shards: readonly ShardEnd[];
}

/** `closed`: a store has made way for a claim. `promoted`: the claim's store has begun with this much of its parent. */
export interface Outcome extends RecordName, Cut {
  /** The claim's id. */
  readonly claim: string;
}

/** Oldest first. */
export interface Promotions {
  readonly claim: readonly Claim[];
  readonly closed: readonly Outcome[];
  readonly promoted: readonly Outcome[];
}

/** What the members keep of their promotion, so that its records can be written later if the bucket is away. */
export interface PromotionFacts {
  readonly kind: PromotionKind;
  /** A rehearsal has none. */
  readonly claim?: Claim | undefined;
  readonly cut: Cut;
  readonly atMs: number;
}

export const promotionsFolder = (system: string): string => `${system}/_promotions/`;

export const promotionKey = (system: string, kind: keyof Promotions, name: RecordName): string =>
  `${promotionsFolder(system)}${recordName(name)}.${kind}`;

const isStore = matches(STORE_ID);
const isEnd = shape({ shard: isCount, timeline: isText, position: isPosition, untilMs: isTime, writtenMs: isTime });
const isOutcome = shape({ claim: isText, store: isStore, shards: listOf(isEnd) });
const isClaim = shape({ store: isStore, location: isLocation, line: listOf(isStore), job: optional(isText) });

export const decodePromotion = (kind: keyof Promotions, key: string, bytes: Buffer) =>
  oneLineEach(decodeRecord(key, bytes, kind === "claim" ? isClaim : isOutcome)) as Claim | Outcome;
