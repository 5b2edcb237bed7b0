/**
 * Filters the rows of large collections (parts.ts) for a backup. Drops the rows of deleted collections that await
 * garbage collection, and the markers that list those collections.
 */
import type { Row } from "../keyspace.ts";
import { collectionIdOf, disposedIdIn, isSystemRow } from "./parts.ts";

/** Returns a stateful filter. Pass it all rows in key order, so that it sees the markers first. */
export function livePartsFilter(): (parts: readonly Row[]) => readonly Row[] {
  const deletedIds = new Set<number>();
  return (parts) =>
    parts.filter(({ key }) => {
      const disposed = disposedIdIn(key);
      if (disposed !== undefined) deletedIds.add(disposed);
      return disposed === undefined && (isSystemRow(key) || !deletedIds.has(collectionIdOf(key)));
    });
}
