/**
 * Filters the rows of large collections (parts.ts) for a copy of the data. It leaves out those of deleted collections,
 * and their tombstones.
 */
import type { Row } from "../keyspace.ts";
import { collectionIdOf, disposedIdIn, isSystemRow } from "./parts.ts";

/** A filter to which all parts are passed in order; the metadata comes first. */
export function livePartsFilter(): (parts: readonly Row[]) => readonly Row[] {
  const gone = new Set<number>();
  return (parts) =>
    parts.filter(({ key }) => {
      const disposed = disposedIdIn(key);
      if (disposed !== undefined) gone.add(disposed);
      return disposed === undefined && (isSystemRow(key) || !gone.has(collectionIdOf(key)));
    });
}
