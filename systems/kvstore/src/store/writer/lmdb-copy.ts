/**
 * The copy of the data file that a compaction fills (compaction.ts). Only the writer thread uses this.
 *
 * Invariant: between two tasks of that thread, the copy has exactly those rows of the data file that are at or before
 * the cursor. `step` moves the cursor, and `mirror` repeats the changes that a commit has made before it.
 *
 * @format kvstore: `state/compacting/`
 * The unfinished copy that a compaction writes. The next start removes it.
 * @since 0.3.0: older releases ignore it, so delete it yourself after a downgrade.
 */
import { closeSync, fsyncSync, openSync, renameSync } from "node:fs";
import { join } from "node:path";
import { dataFileIn } from "@coracle/base/lmdb";
import { compareBytes, copyOf, EMPTY } from "../../buffers.ts";
import type { Row } from "../keyspace.ts";
import { corrupt } from "../lmdb/damage.ts";
import { type LmdbFile, openLmdb } from "../lmdb/lmdb-file.ts";
import { countOf, type RowTable, type Table } from "../lmdb/lmdb-rows.ts";
import { checkMetadata } from "../meta-table.ts";

/** A step ends at either bound, since the next commit waits for it. */
export const STEP_BYTES = 8 * 1024 * 1024;
const STEP_MS = 100;
const ROWS_PER_CLOCK_READ = 64;
/** Each mirrored change may take a page of memory, and leaves a free page in the copy. */
const MIRRORED_PER_TRANSACTION = 4096;

export const copyDirIn = (dir: string): string => join(dir, "compacting");

export interface CopyCursor {
  /** The tables before this one are complete. */
  readonly table: number;
  /** The last key that was copied from this table. */
  readonly after?: Uint8Array | undefined;
  /** How many rows the steps have copied, for the progress. */
  readonly rows: number;
  readonly isAtEnd?: true;
}

/** A row of one of LMDB's tables that a transaction has changed. Without a key, all rows were removed. */
export interface RowChange {
  readonly table: Table;
  readonly key: Buffer | undefined;
}

export const rowChange = (table: Table, key?: Uint8Array): RowChange => ({ table, key: key && copyOf(key) });

/** What tables of rows and expiry indexes have in common. */
interface CopiedTable extends Pick<RowTable, "get" | "put"> {
  readonly table: Table;
  rowsAfter(key: Uint8Array | undefined): Iterable<Row>;
}

export class LmdbCopy {
  readonly #dir: string;
  readonly #source: LmdbFile;
  readonly #target: LmdbFile;
  readonly #pairs: readonly (readonly [from: CopiedTable, to: CopiedTable])[];

  constructor(source: LmdbFile, dir: string) {
    this.#dir = dir;
    this.#source = source;
    this.#target = openLmdb(copyDirIn(dir));
    const targets = tablesIn(this.#target);
    this.#pairs = tablesIn(source).map((from, index) => [from, targets[index] as CopiedTable]);
  }

  /** Copies the next rows. Throws `damaged` for a row with a wrong checksum. */
  step(cursor: CopyCursor): CopyCursor {
    const next = this.#transact(() => this.#copyAfter(cursor));
    // A damaged page may lead LMDB's cursor backwards, and the copy would then never end.
    if (next.table === cursor.table && next.after && cursor.after && compareBytes(next.after, cursor.after) <= 0)
      throw corrupt(this.#dir, "its rows are out of order");
    return next;
  }

  #copyAfter(cursor: CopyCursor): CopyCursor {
    const deadline = performance.now() + STEP_MS;
    let [rows, sizeBytes] = [cursor.rows, 0];
    for (const [table, [from, to]] of this.#pairs.entries()) {
      if (table < cursor.table) continue;
      for (const { key, stored } of from.rowsAfter(table === cursor.table ? cursor.after : undefined)) {
        to.put(key, stored);
        sizeBytes += key.length + stored.length;
        const isLate = ++rows % ROWS_PER_CLOCK_READ === 0 && performance.now() > deadline;
        if (isLate || sizeBytes >= STEP_BYTES) return { table, after: new Uint8Array(key), rows };
      }
    }
    return { table: this.#pairs.length, rows, isAtEnd: true };
  }

  /** Call this once the changes are committed to the data file. */
  mirror(changes: readonly RowChange[], cursor: CopyCursor): void {
    for (let at = 0; at < changes.length; at += MIRRORED_PER_TRANSACTION)
      this.#transact(() => {
        for (const change of changes.slice(at, at + MIRRORED_PER_TRANSACTION)) this.#mirror(change, cursor);
      });
  }

  #mirror({ table, key }: RowChange, cursor: CopyCursor): void {
    for (const [index, [from, to]] of this.#pairs.entries()) {
      if (from.table !== table) continue;
      if (!key) to.table.clearSync();
      else if (isCopied(index, key, cursor)) {
        const stored = from.get(key);
        if (stored) to.put(key, stored);
        else to.table.removeSync(key);
      }
    }
  }

  /**
   * Completes the copy with the store's metadata, and renames it over the data file. If this throws, the data file is
   * still in its place. Otherwise call `settle`, and write to neither file any more.
   */
  replaceSource(): void {
    const [source, target] = [this.#source, this.#target];
    this.#transact(() => {
      for (const { key, value } of source.meta.getRange({ start: EMPTY })) target.meta.putSync(key, value);
      checkMetadata(target.meta, this.#dir);
      for (const [from, to] of this.#pairs) {
        const [expected, count] = [countOf(from.table), countOf(to.table)];
        // A damaged page may hide rows without an error. In the copy, nothing would show that they are missing.
        if (count !== expected) throw corrupt(this.#dir, `${count} rows were copied from a table that has ${expected}`);
      }
    });
    syncPathNow(dataFileIn(copyDirIn(this.#dir)));
    renameSync(dataFileIn(copyDirIn(this.#dir)), dataFileIn(this.#dir));
  }

  /**
   * lmdb recognises a file that this process has open by its lock file. So whoever opens the folder gets the former
   * data file until this rename, and the new one after it. After a crash in between, LMDB makes the lock file anew.
   */
  settle(): void {
    renameSync(join(copyDirIn(this.#dir), "lock.mdb"), join(this.#dir, "lock.mdb"));
    for (const folder of [this.#dir, copyDirIn(this.#dir)]) syncPathNow(folder);
  }

  close(): Promise<void> {
    return this.#target.close();
  }

  #transact<T>(change: () => T): T {
    this.#source.renew();
    try {
      this.#target.unloadFreeList();
      return this.#target.transact(change);
    } finally {
      this.#source.release();
    }
  }
}

const isCopied = (table: number, key: Uint8Array, cursor: CopyCursor): boolean =>
  table === cursor.table ? cursor.after !== undefined && compareBytes(key, cursor.after) <= 0 : table < cursor.table;

/** An index is copied in its own order. Made anew from the rows, it would be written at random places. */
const tablesIn = ({ tables }: LmdbFile): CopiedTable[] => tables.flatMap((each) => [rowsIn(each), indexIn(each)]);

const rowsIn = ({ data, get, put, rows }: RowTable): CopiedTable => ({
  table: data,
  get,
  put,
  rowsAfter: (key) => rows({ ...(key && { start: key, afterStart: true }), reusesBuffers: true }),
});

const indexIn = ({ expiries: table }: RowTable): CopiedTable => ({
  table,
  get: (key) => (table.doesExist(key as Buffer) ? EMPTY : undefined),
  put: (key) => {
    // LMDB refuses to append a key that is not the last. lmdb's types omit the result.
    if ((table.putSync(key as Buffer, EMPTY, { append: true }) as unknown) !== true)
      table.putSync(key as Buffer, EMPTY);
  },
  *rowsAfter(after) {
    for (const key of table.getKeys({ start: after ?? EMPTY, exclusiveStart: after !== undefined }))
      yield { key, stored: EMPTY };
  },
});

function syncPathNow(path: string): void {
  const descriptor = openSync(path, "r");
  try {
    fsyncSync(descriptor);
  } finally {
    closeSync(descriptor);
  }
}
