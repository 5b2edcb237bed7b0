/**
 * A marker row that says that the data may use shards or hash field TTLs (`SHARDS_VERSION`, versions.ts). While it
 * exists, the data has format 10 or 11 (meta-table.ts) and its snapshots have version 3, so older programs refuse both.
 * It is stored with the rows of large collections, so the log, snapshots and restores carry it. FLUSHALL removes it.
 */

import type { PartsTable, ReadablePartsTable } from "./keyspace.ts";
import type { LayeredRows } from "./layered-rows.ts";

/** Table 9 of id 0 (collections/parts.ts). */
export const FORMAT_MARK_KEY = Buffer.of(0, 0, 0, 0, 0, 0, 9);

/** Call this in the operation that writes such data. */
export function markShardsFormat(parts: PartsTable): void {
  if (!parts.find(FORMAT_MARK_KEY)) parts.allocate(FORMAT_MARK_KEY, 0);
}

export const hasShardsFormat = (parts: LayeredRows): boolean =>
  !parts.isUnused && parts.find(FORMAT_MARK_KEY) !== undefined;

/** A second marker: strings may be split. The format is then 12 or 13, and snapshots have version 4. */
export const SPLIT_STRINGS_KEY = Buffer.of(...FORMAT_MARK_KEY, 1);

export function markSplitStrings(parts: PartsTable): void {
  markShardsFormat(parts);
  if (!hasSplitStrings(parts)) parts.allocate(SPLIT_STRINGS_KEY, 0);
}

export const hasSplitStrings = (parts: ReadablePartsTable): boolean =>
  !parts.isUnused && parts.find(SPLIT_STRINGS_KEY) !== undefined;
