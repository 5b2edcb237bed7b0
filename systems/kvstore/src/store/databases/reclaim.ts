/**
 * Deletes the rows of flushed databases incrementally, in the background operation `reap`. directory.ts explains
 * physical databases.
 *
 * FLUSHDB only drops a physical database other than 0 from the directory. Its keys are deleted here, each with its
 * large collection. Physical database 0 is emptied at once, which loses the references to its large collections. So
 * those of all other databases carry a mark (`TABLES.spared`), and an unmarked one from before the flush is an orphan.
 */

import { collectionIdIn } from "../collections/head.ts";
import { CollectionParts, dispose, firstCollectionFrom, lastCollectionId } from "../collections/parts.ts";
import { setUint48, uint48At } from "../encoding/bytes.ts";
import { MAX_TIME_MS } from "../encoding/value.ts";
import type { PartsTable } from "../keyspace.ts";
import type { LayeredRows } from "../layered-rows.ts";
import { type DatabaseDirectory, MAIN_DB, TABLES } from "./directory.ts";
import { physicalDbOf, rowKeyOf } from "./physical-db-rows.ts";

/** No physical database has this number. */
const AFTER_ALL_KEYS = rowKeyOf(MAX_TIME_MS);

/** The directory after the database was flushed. For physical database 0, the caller must empty the table of keys. */
export function directoryAfterFlush(
  parts: PartsTable,
  directory: DatabaseDirectory,
  database: number,
): DatabaseDirectory {
  const physicalDb = directory.areas[database] as number;
  if (physicalDb === MAIN_DB)
    return { ...directory, flushes: directory.flushes + 1, orphans: [1, lastCollectionId(parts)] };
  new CollectionParts(parts, 0).remove(TABLES.counts, physicalDb);
  const lastArea = directory.lastArea + 1;
  const start = rowKeyOf(physicalDb).toString("hex");
  const dropFrom = directory.dropFrom !== undefined && directory.dropFrom < start ? directory.dropFrom : start;
  return { ...directory, areas: directory.areas.with(database, lastArea), lastArea, dropFrom };
}

/** Marks a collection that moves into physical database 0. The mark only lasts until that database's next flush. */
export function spareUntilFlush(parts: PartsTable, id: number, { flushes }: DatabaseDirectory): void {
  setUint48(new CollectionParts(parts, 0).allocate(TABLES.spared, id, 6), flushes, 0);
}

/** Like `dispose`, but also removes the collection's mark. */
export function disposeMarked(parts: PartsTable, id: number): void {
  dispose(parts, id);
  new CollectionParts(parts, 0).remove(TABLES.spared, id);
}

/** Removes the row of a key whose physical database was dropped. */
export function dropRow(parts: LayeredRows, rowKey: Buffer): void {
  const stored = parts.getHeader(rowKey);
  const id = stored && collectionIdIn(stored);
  if (id !== undefined) disposeMarked(parts, id);
  parts.remove(rowKey);
}

export const hasLeftovers = ({ dropFrom, orphans }: DatabaseDirectory): boolean => (dropFrom ?? orphans) !== undefined;

/** Deletes up to `limit` keys and checks up to `limit` collections. Returns the updated directory. */
export const reclaim = (parts: LayeredRows, directory: DatabaseDirectory, limit: number): DatabaseDirectory => ({
  ...directory,
  dropFrom: dropKeys(parts, directory, limit),
  orphans: disposeOrphans(parts, directory, limit),
});

function dropKeys(
  parts: LayeredRows,
  { areas: physicalDbs, dropFrom }: DatabaseDirectory,
  limit: number,
): DatabaseDirectory["dropFrom"] {
  if (dropFrom === undefined) return undefined;
  let start: Buffer = Buffer.from(dropFrom, "hex");
  for (let left = limit; left > 0;) {
    const [first] = parts.range({ start, end: AFTER_ALL_KEYS, limit: 1, keysOnly: true });
    if (!first) return undefined;
    const physicalDb = physicalDbOf(first.key) as number;
    const end = rowKeyOf(physicalDb + 1);
    const span = { start, end, includeEnd: false, limit: left, keysOnly: true };
    const rows = physicalDbs.includes(physicalDb) ? [] : [...parts.range(span)];
    for (const { key } of rows) dropRow(parts, key);
    left -= rows.length;
    start = rows.at(-1)?.key ?? end;
  }
  return start.toString("hex");
}

function disposeOrphans(
  parts: LayeredRows,
  { orphans, flushes }: DatabaseDirectory,
  limit: number,
): DatabaseDirectory["orphans"] {
  if (!orphans) return undefined;
  let [next, last] = orphans;
  for (let left = limit; left > 0; left--) {
    const id = firstCollectionFrom(parts, next);
    if (id === undefined || id > last) return undefined;
    const mark = new CollectionParts(parts, 0).get(TABLES.spared, id);
    const isSpared = mark !== undefined && (mark.length === 0 || uint48At(mark, 0) === flushes);
    if (!isSpared) disposeMarked(parts, id);
    next = id + 1;
  }
  return [next, last];
}
