/**
 * A row that flags data which may use the features of version `KNOWS_SHARDS` (versions.ts). While it exists, the data
 * has format 10 or 11 (facts.ts) and its snapshots have version 3, so older programs refuse both. It is stored with the
 * rows of large collections, so the log, snapshots and restores carry it. FLUSHALL removes it.
 */

import type { Parts } from "./keyspace.ts";
import type { LayeredRows } from "./layered-rows.ts";

/** Table 9 of id 0 (collections/spread.ts). */
export const FORMAT_MARK_KEY = Buffer.of(0, 0, 0, 0, 0, 0, 9);

/** Call this in the operation that writes such data. */
export function markShardsFormat(parts: Parts): void {
  if (!parts.find(FORMAT_MARK_KEY)) parts.roomFor(FORMAT_MARK_KEY, 0);
}

export const hasShardsFormat = (parts: LayeredRows): boolean =>
  !parts.isUnused && parts.find(FORMAT_MARK_KEY) !== undefined;
