/**
 * Filters the rows of large collections (spread.ts) for a copy of the data. It leaves out those of deleted collections,
 * and their tombstones.
 */
import type { Row } from "../keyspace.ts";
import { hasNoOwner, isDisposedMark, ownerOf } from "./spread.ts";

/** A filter to which all parts are passed in order; the metadata comes first. */
export function keptParts(): (parts: readonly Row[]) => readonly Row[] {
  const gone = new Set<number>();
  return (parts) =>
    parts.filter(({ key }) => {
      const disposed = isDisposedMark(key);
      if (disposed !== undefined) gone.add(disposed);
      return disposed === undefined && (hasNoOwner(key) || !gone.has(ownerOf(key)));
    });
}
