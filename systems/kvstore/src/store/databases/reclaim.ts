/**
 * Deletes the rows of flushed databases incrementally, in the background operation `reap`. An "area" is the key range
 * of one database (directory.ts).
 *
 * Another area than the first is only dropped from the directory. Its rows are removed here, and tell which collections
 * go with them. The table of keys is emptied at once, so nothing tells which of the collections were its own. Therefore
 * all others have a mark, and each collection that existed at the flush and has none is an orphan.
 */
import { setUint48, uint48At } from "../bytes.ts";
import { spreadIdIn } from "../collections/head.ts";
import { dispose, firstOwnerFrom, lastSpreadId, Spread } from "../collections/spread.ts";
import type { Parts } from "../keyspace.ts";
import type { LayeredRows } from "../layered-rows.ts";
import { MAX_TIME_MS } from "../value.ts";
import { areaOf, rowKeyOf } from "./area-rows.ts";
import { type Directory, MAIN_AREA, TABLES } from "./directory.ts";

/** No area has this number. */
const BEHIND_ALL = rowKeyOf(MAX_TIME_MS);

/** The directory after the database was flushed. For area 0, the caller must empty the table of keys. */
export function flushed(parts: Parts, directory: Directory, database: number): Directory {
  const area = directory.areas[database] as number;
  if (area === MAIN_AREA) return { ...directory, flushes: directory.flushes + 1, orphans: [1, lastSpreadId(parts)] };
  new Spread(parts, 0).remove(TABLES.counts, area);
  const lastArea = directory.lastArea + 1;
  const start = rowKeyOf(area).toString("hex");
  const dropFrom = directory.dropFrom !== undefined && directory.dropFrom < start ? directory.dropFrom : start;
  return { ...directory, areas: directory.areas.with(database, lastArea), lastArea, dropFrom };
}

/** For a collection that moves into area 0: its mark then lasts only until the next flush of that area. */
export function spareUntilFlush(parts: Parts, id: number, { flushes }: Directory): void {
  setUint48(new Spread(parts, 0).room(TABLES.spared, id, 6), flushes, 0);
}

/** Like `dispose`, for a store with a directory. */
export function disposeMarked(parts: Parts, id: number): void {
  dispose(parts, id);
  new Spread(parts, 0).remove(TABLES.spared, id);
}

/** Removes the row of a key whose area was dropped. */
export function dropRow(parts: LayeredRows, rowKey: Buffer): void {
  const stored = parts.outline(rowKey);
  const id = stored && spreadIdIn(stored);
  if (id !== undefined) disposeMarked(parts, id);
  parts.remove(rowKey);
}

export const hasLeftovers = ({ dropFrom, orphans }: Directory): boolean => (dropFrom ?? orphans) !== undefined;

/** Takes up to `limit` steps of each kind, and returns the directory after them. */
export const reclaim = (parts: LayeredRows, directory: Directory, limit: number): Directory => ({
  ...directory,
  dropFrom: dropKeys(parts, directory, limit),
  orphans: disposeOrphans(parts, directory, limit),
});

function dropKeys(parts: LayeredRows, { areas, dropFrom }: Directory, limit: number): Directory["dropFrom"] {
  if (dropFrom === undefined) return undefined;
  let start: Buffer = Buffer.from(dropFrom, "hex");
  for (let left = limit; left > 0; ) {
    const [first] = parts.range({ start, end: BEHIND_ALL, limit: 1, keysOnly: true });
    if (!first) return undefined;
    const area = areaOf(first.key) as number;
    const end = rowKeyOf(area + 1);
    const span = { start, end, includeEnd: false, limit: left, keysOnly: true };
    const rows = areas.includes(area) ? [] : [...parts.range(span)];
    for (const { key } of rows) dropRow(parts, key);
    left -= rows.length;
    start = rows.at(-1)?.key ?? end;
  }
  return start.toString("hex");
}

function disposeOrphans(parts: LayeredRows, { orphans, flushes }: Directory, limit: number): Directory["orphans"] {
  if (!orphans) return undefined;
  let [next, last] = orphans;
  for (let left = limit; left > 0; left--) {
    const id = firstOwnerFrom(parts, next);
    if (id === undefined || id > last) return undefined;
    const mark = new Spread(parts, 0).get(TABLES.spared, id);
    const isSpared = mark !== undefined && (mark.length === 0 || uint48At(mark, 0) === flushes);
    if (!isSpared) disposeMarked(parts, id);
    next = id + 1;
  }
  return [next, last];
}
