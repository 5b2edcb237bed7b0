/**
 * Writes a generation's changes within one transaction of LMDB, in key order, since neighbouring keys share pages. The
 * new entries of the expiry index follow in their own order.
 *
 * LMDB inserts each changed ("dirty") page into a sorted array, mostly at its front. So a transaction's time grows with
 * the square of its pages. A nested transaction has an array of its own, which is merged in one pass. Therefore many
 * changes are written in steps, each in a nested transaction.
 *
 * At 131,071 dirty pages, LMDB spills some to the disk. But a nested transaction can't spill those of the outer one,
 * and would fail. So steps are nested only while an upper estimate of the dirty pages stays well below that.
 */

import type { LmdbFile, TableIndex } from "../lmdb/lmdb-file.ts";
import type { LmdbTable, LmdbTables } from "../lmdb/lmdb-table.ts";
import { type TreePages, treePagesOf } from "../lmdb/pages.ts";
import type { ExpiringKey } from "../memtable/layer.ts";
import type { ChangedRow } from "../memtable/row-format.ts";
import { newestRows } from "../memtable/row-sort.ts";
import type { TableChanges } from "./lmdb-writer.ts";

/** With fewer, the merges would take longer than they save. */
const STEP_ROWS = 2048;
const MAX_NESTED_PAGES = 100_000;
/** A longer row may get pages of its own, which LMDB counts as one. */
const INLINE_ROW_BYTES = 1900;
/** A removal may also change its leaf's neighbour. */
const REMOVAL_LEAVES = 2;

type File = Pick<LmdbFile, "nest" | "tables">;

/** Sees each change, and says whether its entry in the expiry index is left for later. */
export type DefersIndex = (table: number, row: ChangedRow) => boolean;

/** Returns an upper estimate of the changed pages, in which a long row counts as one. */
export function applyChanges(
  lmdb: File,
  tables: LmdbTables,
  changes: readonly TableChanges[],
  maxNestedPages = MAX_NESTED_PAGES,
  defersIndex?: DefersIndex,
): number {
  // No nested step may follow a plain one: lmdb-js would not notice if that had spoilt the outer transaction.
  const areMany = changes.some(({ rows }) => rows.positions.length > STEP_ROWS);
  let earlierPages = 0;
  for (const [index, table] of tables.entries()) {
    const { clears, rows } = changes[index] as TableChanges;
    const count = rows.positions.length;
    if (clears) table.clear();
    if (count === 0) continue;
    const { data, expiries } = lmdb.tables[index as TableIndex];
    const dirty = new DirtyPages(treePagesOf([data, expiries]));
    const sorted = newestRows(rows);
    const expiring: ExpiringKey[] = [];
    const onApplied: OnApplied = (row, expiresAt) => {
      if (!defersIndex?.(index, row) && expiresAt !== undefined) expiring.push({ key: row.key, expiresAt });
    };
    const run = (step: () => void): void => {
      if (areMany && earlierPages + dirty.estimate < maxNestedPages) lmdb.nest(step);
      else step();
      dirty.addGrowth(treePagesOf([data, expiries]));
    };
    for (let done = 0; done < count; done += STEP_ROWS) run(() => applyStep(table, sorted, dirty, onApplied));
    expiring.sort((a, b) => a.expiresAt - b.expiresAt);
    for (let done = 0; done < expiring.length; done += STEP_ROWS)
      run(() => indexStep(table, expiring.slice(done, done + STEP_ROWS), dirty));
    earlierPages += dirty.estimate;
  }
  return earlierPages;
}

type OnApplied = (row: ChangedRow, expiresAt: number | undefined) => void;

function applyStep(table: LmdbTable, sorted: Iterator<ChangedRow>, dirty: DirtyPages, onApplied: OnApplied): void {
  for (let left = STEP_ROWS; left > 0; left--) {
    const row: ChangedRow | undefined = sorted.next().value;
    if (!row) return;
    const indexedBefore = table.expiring;
    if (!row.stored) table.remove(row.key);
    onApplied(row, row.stored && table.putUnindexed(row.key, row.stored));
    dirty.addChange(row, table.expiring < indexedBefore);
  }
}

function indexStep(table: LmdbTable, entries: readonly ExpiringKey[], dirty: DirtyPages): void {
  for (const { key, expiresAt } of entries) table.index(key, expiresAt);
  dirty.addIndexEntries(entries.length);
}

/** Of a table and its expiry index: all old branches, the old leaves that changes may have touched, and new pages. */
class DirtyPages {
  readonly #first: TreePages;
  #last: TreePages;
  #touchedLeaves = 0;
  #newPages = 0;

  constructor(first: TreePages) {
    this.#first = first;
    this.#last = first;
  }

  get estimate(): number {
    return this.#first.branches + Math.min(this.#first.leaves, this.#touchedLeaves) + this.#newPages;
  }

  addChange({ key, stored }: ChangedRow, wasIndexed: boolean): void {
    this.#touchedLeaves += (stored ? 1 : REMOVAL_LEAVES) + (wasIndexed ? REMOVAL_LEAVES : 0);
    if (stored && key.length + stored.length > INLINE_ROW_BYTES) this.#newPages++;
  }

  addIndexEntries(count: number): void {
    this.#touchedLeaves += count;
  }

  addGrowth(now: TreePages): void {
    this.#newPages += Math.max(0, now.branches + now.leaves - this.#last.branches - this.#last.leaves);
    this.#last = now;
  }
}
