/** A read-only view of the data in LMDB, for a worker thread. It stays the same while others write. */

import type { BaseState } from "./apply/prepared.ts";
import type { ReadableDatabase } from "./keyspace.ts";
import { LayeredKeyspace } from "./keyspaces/layered-keyspace.ts";
import { LayeredRows } from "./layered-rows.ts";
import { type LmdbFile, partsOf, type TableIndex, type TableSet } from "./lmdb/lmdb-file.ts";
import { LmdbTable } from "./lmdb/lmdb-table.ts";
import { Layer } from "./memtable/layer.ts";
import { Overlay, type OverlayImage } from "./memtable/overlay.ts";
import { checkMetadata, isRestoring, readPosition, readProgress, readRestoreState, readTime } from "./meta-table.ts";

/**
 * Calls `read` with the newest data, as of the time `now`. Returns undefined instead if LMDB's file is not the state
 * after a whole entry, or is older than the entry `index`.
 */
export function readLmdb<T>(
  lmdb: LmdbFile,
  { dir, index, now }: { readonly dir: string; readonly index: number; readonly now: number },
  read: (space: ReadableDatabase) => T,
): T | undefined {
  lmdb.renew();
  try {
    const { meta } = lmdb;
    checkMetadata(meta, dir);
    if (isRestoring(meta) || readProgress(meta) || readPosition(meta, dir).index < index) return undefined;
    const space = keyspaceIn(lmdb, readRestoreState(meta).live);
    space.setTime(Math.max(now, readTime(meta)));
    return read(space);
  } finally {
    lmdb.release();
  }
}

/** The data in this set of tables of LMDB's current view, beneath the given changes. */
export function keyspaceIn(
  lmdb: LmdbFile,
  tableSet: TableSet,
  generations: BaseState["generations"] = [],
): LayeredKeyspace {
  const rowsOf = (tableIndex: TableIndex, changes: readonly OverlayImage[]): LayeredRows => {
    const table = new LmdbTable(lmdb, tableIndex);
    const rows = new LayeredRows(new Layer(new Overlay(), table), table);
    for (const image of changes) rows.absorb(image);
    return rows;
  };
  const [keys, parts] = [generations.map(({ rows }) => rows), generations.map(({ parts }) => parts)];
  return new LayeredKeyspace(rowsOf(tableSet, keys), rowsOf(partsOf(tableSet), parts));
}
