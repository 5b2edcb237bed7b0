/** Counts keys as clients see them: without other shards' keys, and without field TTLs among the expiries. */
import { hashCountsOf } from "../collections/fields/counts.ts";
import { MAIN_DB } from "../databases/directory.ts";
import { PhysicalDbRows } from "../databases/physical-db-rows.ts";
import type { KeyCounts } from "../layered-rows.ts";
import type { LayeredKeyspace } from "./layered-keyspace.ts";

/** `main` has the counts of the table of keys. */
export function countKeys(
  { parts, ownership }: LayeredKeyspace,
  physicalDbs: readonly number[],
  main: KeyCounts,
): KeyCounts {
  const tables = physicalDbs.map((physicalDb) =>
    physicalDb === MAIN_DB ? main : new PhysicalDbRows(parts, physicalDb),
  );
  const hashes = !parts.isUnused && tables.includes(main) ? hashCountsOf(parts, MAIN_DB) : undefined;
  return {
    get size() {
      return ownership.visibleCount(tables.reduce((sum, { size }) => sum + size, 0));
    },
    get expiring() {
      return Math.max(0, tables.reduce((sum, { expiring }) => sum + expiring, 0) - (hashes?.withoutExpiry ?? 0));
    },
  };
}
