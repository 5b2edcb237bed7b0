/**
 * Filters a shard's snapshot for a backup: it keeps the keys of the shard's own slots, and says which these are. It
 * leaves out the shard's migration state (shards/record.ts), so the backup fits any store.
 */

import { ownClaims, ownSlots, type ShardRecord } from "../../shards/record.ts";
import { slotOf, slotTable } from "../../shards/slot.ts";
import type { SnapshotSlots } from "../../shards/types.ts";
import { MAIN_COUNTS_KEY } from "../collections/fields/counts.ts";
import { collectionIdIn } from "../collections/head.ts";
import { collectionIdOf, ID_BYTES, isSystemRow } from "../collections/parts.ts";
import { TABLES } from "../databases/directory.ts";
import { keyIn, physicalDbOf } from "../databases/physical-db-rows.ts";
import type { Row } from "../keyspace.ts";
import { isSlotsRow } from "../keyspaces/slot-ownership.ts";
import { PAUSE, type SnapshotContent } from "../snapshot.ts";
import { SLICE_BYTES, SLICE_ROWS } from "./copy.ts";

export const slotsIn = (record: ShardRecord): SnapshotSlots => ({
  storeId: record.storeId,
  shard: record.shard,
  claims: ownClaims(record),
});

/** Iterate `rows` before `parts`: the keys decide which collections' rows are kept. */
export function ownContent(record: ShardRecord, { rows, parts }: SnapshotContent): SnapshotContent {
  const owned = slotTable(ownSlots(record));
  const foreignIds = new Set<number | undefined>();
  const isOwn = ({ key, stored }: Row): boolean => {
    if (owned[slotOf(key)] === 1) return true;
    foreignIds.add(collectionIdIn(stored));
    return false;
  };
  return {
    rows: filterWithPauses(rows, isOwn),
    parts: filterWithPauses(parts, ({ key }) => !isSlotsRow(key) && !foreignIds.has(collectionIdOf(key))),
  };
}

const DATABASE_TABLES = new Set([...Object.values(TABLES), MAIN_COUNTS_KEY[ID_BYTES]]);

/**
 * The content of a shard whose database 0 is `physicalDb`, as if it had never been swapped. Otherwise the stored counts
 * of its keys would include those that `ownContent` leaves out.
 */
export function unswapped(physicalDb: number, readParts: () => Iterable<Row>): SnapshotContent {
  const ids = new Set<number | undefined>();
  function* keys(): Generator<Row> {
    const mayBeWanted = ({ key }: Row): boolean => physicalDbOf(key) === physicalDb || !isSystemRow(key);
    for (const row of filterWithPauses(readParts(), mayBeWanted)) {
      if (row === PAUSE) yield row;
      else if (!isSystemRow(row.key)) return;
      else {
        ids.add(collectionIdIn(row.stored));
        yield { key: keyIn(row.key), stored: row.stored };
      }
    }
  }
  const isKept = ({ key }: Row): boolean =>
    isSystemRow(key) ? !DATABASE_TABLES.has(key[ID_BYTES]) : ids.has(collectionIdOf(key));
  return { rows: keys(), parts: filterWithPauses(readParts(), isKept) };
}

/** Yields `PAUSE` after each slice of skipped rows, so that other work can run meanwhile. */
function* filterWithPauses(rows: Iterable<Row>, isWanted: (row: Row) => boolean): Generator<Row> {
  let skipped = 0;
  for (const row of rows) {
    if (row === PAUSE || isWanted(row)) yield row;
    else skipped += 1 / SLICE_ROWS + row.stored.length / SLICE_BYTES;
    if (skipped < 1) continue;
    skipped = 0;
    yield PAUSE;
  }
}
