/**
 * Selects the parts of collections that a copy of the data needs. It leaves out those of removed collections, and the
 * marks that say which were removed.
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
