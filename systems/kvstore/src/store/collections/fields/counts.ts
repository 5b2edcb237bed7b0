/**
 * Counts how many hashes of a physical database (databases/directory.ts) have fields that expire, and how many
 * of those keys have no expiry of their own. The expiry index lists the latter too, so they are subtracted from the
 * count of keys with a TTL.
 *
 *     0 (48 bit) | 10 | db (48 bit)          all, withoutExpiry (48 bit each)
 */
import { setUint48, uint48At } from "../../encoding/bytes.ts";
import { expiryIn, hasFieldTimes } from "../../encoding/value.ts";
import { markShardsFormat } from "../../format-mark.ts";
import type { PartsTable, ReadablePartsTable } from "../../keyspace.ts";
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
  const [delta, deltaWithoutTtl] = [countOf(stored) - countOf(old), countWithoutTtlOf(stored) - countWithoutTtlOf(old)];
  if (delta === 0 && deltaWithoutTtl === 0) return;
  markShardsFormat(parts);
  const { all, withoutExpiry } = hashCountsOf(parts, physicalDb);
  const bytes = new CollectionParts(parts, 0).allocate(TABLE, physicalDb, 2 * NUMBER_BYTES);
  setUint48(bytes, all + delta, 0);
  setUint48(bytes, withoutExpiry + deltaWithoutTtl, NUMBER_BYTES);
}

export function clearHashCounts(parts: PartsTable, physicalDb: number): void {
  if (hashCountsOf(parts, physicalDb).all > 0) new CollectionParts(parts, 0).remove(TABLE, physicalDb);
}

const countOf = (stored: Buffer | undefined): number => (stored && hasFieldTimes(stored) ? 1 : 0);

const countWithoutTtlOf = (stored: Buffer | undefined): number =>
  stored && hasFieldTimes(stored) && expiryIn(stored) === undefined ? 1 : 0;
