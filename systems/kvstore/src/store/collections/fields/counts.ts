/**
 * Counts how many hashes of a physical database (databases/directory.ts) have fields that expire, and how many
 * of those keys have no expiry of their own. The index of expiries lists the latter too, and they must not count as
 * keys that expire.
 *
 *     0 (48 bit) | 10 | db (48 bit)          both numbers (48 bit each)
 */
import { setUint48, uint48At } from "../../bytes.ts";
import { markShardsFormat } from "../../format-mark.ts";
import type { PartsTable, ReadablePartsTable } from "../../keyspace.ts";
import { expiryIn, hasFieldTimes } from "../../value.ts";
import { CollectionParts, PartsReader } from "../parts.ts";

const TABLE = 10;
const NUMBER_BYTES = 6;

/** The row of physical database 0. */
export const MAIN_COUNTS_KEY = Buffer.of(0, 0, 0, 0, 0, 0, TABLE, 0, 0, 0, 0, 0, 0);

export interface HashCounts {
  readonly all: number;
  readonly withoutExpiry: number;
}

export function hashCountsOf(parts: ReadablePartsTable, physicalDb: number): HashCounts {
  const bytes = new PartsReader(parts, 0).get(TABLE, physicalDb);
  return { all: bytes ? uint48At(bytes, 0) : 0, withoutExpiry: bytes ? uint48At(bytes, NUMBER_BYTES) : 0 };
}

/** Call this when a key's row changes from `old` to `stored`. */
export function countHashes(
  parts: PartsTable,
  physicalDb: number,
  old: Buffer | undefined,
  stored: Buffer | undefined,
): void {
  const [more, moreWithout] = [counts(stored) - counts(old), countsWithout(stored) - countsWithout(old)];
  if (more === 0 && moreWithout === 0) return;
  markShardsFormat(parts);
  const { all, withoutExpiry } = hashCountsOf(parts, physicalDb);
  const bytes = new CollectionParts(parts, 0).allocate(TABLE, physicalDb, 2 * NUMBER_BYTES);
  setUint48(bytes, all + more, 0);
  setUint48(bytes, withoutExpiry + moreWithout, NUMBER_BYTES);
}

export function clearHashCounts(parts: PartsTable, physicalDb: number): void {
  if (hashCountsOf(parts, physicalDb).all > 0) new CollectionParts(parts, 0).remove(TABLE, physicalDb);
}

const counts = (stored: Buffer | undefined): number => (stored && hasFieldTimes(stored) ? 1 : 0);

const countsWithout = (stored: Buffer | undefined): number =>
  stored && hasFieldTimes(stored) && expiryIn(stored) === undefined ? 1 : 0;
