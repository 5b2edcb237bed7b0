/**
 * ../succession/who-serves.ts says what follows from these records. No store can have the name of their folder.
 *
 * @format backups: `SYSTEM/_promotions/`
 * Stores in different clusters use these records to agree on which store serves clients: `*.claim`, `*.closed` and
 * `*.promoted`, as JSON in format 1. They are never changed or deleted.
 * @since 0.4.0: the folder. Older releases ignore it, so their agents don't close a store whose standby was promoted.
 * @since 0.5.0: a claim may have `signatures`, `endsAtMs`, `url`, `withdraws` and `callsOff`, and a `*.promoted` may
 * have `signatures`. Release 0.4.0 ignores these: it obeys every claim, and mistakes a claim that cancels another for a
 * claim by the source store. It also drops the `note` in kvstore's annotation `coracle.dev/closed`.
 * @since 0.5.0: a dry run may leave the empty object `probe`, which older releases ignore.
 */
import { oneLineEach } from "@coracle/base/quote";
import type { Location } from "../location.ts";
import type { Position } from "../source.ts";
import {
  type Check,
  isCount,
  isLocation,
  isPosition,
  isText,
  isTime,
  listOf,
  matches,
  optional,
  shape,
} from "./checks.ts";
import { type RecordName, recordName, STORE_ID } from "./names.ts";
import { decodeRecord, type PromotionKind } from "./records.ts";

export const MAX_SIGNATURES = 8;

interface Signed extends RecordName {
  /** Of all its other fields, by private keys of the archive. Since 0.5.0. */
  readonly signatures?: readonly string[] | undefined;
}

/** Says that one store of a line is to serve, and all others are to close. */
export interface Claim extends Signed {
  readonly store: string;
  readonly location: Location;
  /** The store, and all whose place it takes. */
  readonly line: readonly string[];
  /** The id of the promotion. Absent if a running store makes the claim. */
  readonly job?: string | undefined;
  /** When it ends, unless it is completed or answered. Since 0.5.0, like the following. */
  readonly endsAtMs?: number | undefined;
  /** Where the store is archived. */
  readonly url?: string | undefined;
  /** The id of a claim that its standby takes back. */
  readonly withdraws?: string | undefined;
  /** The ids of pending claims that their source calls off. */
  readonly callsOff?: readonly string[] | undefined;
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
export interface Outcome extends Signed, Cut {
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
const isFew: Check = (value) => listOf(isText)(value) && (value as unknown[]).length <= MAX_SIGNATURES;
const isOutcome = shape({ claim: isText, store: isStore, shards: listOf(isEnd), signatures: optional(isFew) });
const isClaim = shape({
  store: isStore,
  location: isLocation,
  line: listOf(isStore),
  job: optional(isText),
  endsAtMs: optional(isTime),
  url: optional(isText),
  withdraws: optional(isText),
  callsOff: optional(listOf(isText)),
  signatures: optional(isFew),
});

export const decodePromotion = (kind: keyof Promotions, key: string, bytes: Buffer) =>
  oneLineEach(decodeRecord(key, bytes, kind === "claim" ? isClaim : isOutcome)) as Claim | Outcome;
