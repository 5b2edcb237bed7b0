/**
 * Sums of the checksums of rows, by which a restore compares what it has sent with what the store has. They don't depend
 * on the rows' order, so each side takes its own, and the store can answer in pages.
 */
import { concat } from "../buffers.ts";
import { isSystemRow } from "./collections/parts.ts";
import { MAIN_DB } from "./databases/directory.ts";
import { physicalDbOf } from "./databases/physical-db-rows.ts";
import { checksum } from "./encoding/row-checksum.ts";
import { isCollection } from "./encoding/value.ts";
import type { Row } from "./keyspace.ts";
import type { LayeredKeyspace } from "./keyspaces/layered-keyspace.ts";

const MODULUS = 2 ** 48;
const PAGE_ROWS = 4096;
const PAGE_BYTES = 4 * 1024 * 1024;

export class RowSums {
  rows = 0;
  /** Of the whole strings in the table of keys. Of a dump, only those are sent as rows. */
  strings = 0;
  others = 0;

  addKey(row: Row): void {
    if (isCollection(row.stored)) this.add(1, 0, termOf(row));
    else this.add(1, termOf(row), 0);
  }

  /** Leaves out the store's own records, which a restore rewrites. */
  addPart(row: Row): void {
    if (!isSystemRow(row.key) || physicalDbOf(row.key) !== undefined) this.add(1, 0, termOf(row));
  }

  add(rows: number, strings: number, others: number): void {
    this.rows += rows;
    this.strings = (this.strings + strings) % MODULUS;
    this.others = (this.others + others) % MODULUS;
  }
}

/** Never 0, so that each row counts. The checksum alone does not tell where the key ends. */
const termOf = ({ key, stored }: Row): number => (key.length + 1) * 2 ** 32 + checksum(key, stored);

/** A cursor is the table's number, and the key at which to go on. */
const TABLES = { keys: 0, parts: 1 } as const;

export function sumPage(space: LayeredKeyspace, cursor: Buffer): { sums: RowSums; next: Buffer | undefined } {
  const table = cursor[0] ?? TABLES.keys;
  const isOfKeys = table === TABLES.keys;
  const rows = isOfKeys ? space.physicalRowsOf(MAIN_DB) : space.parts;
  const sums = new RowSums();
  let [leftRows, leftBytes] = [PAGE_ROWS, PAGE_BYTES];
  for (const row of rows.rows({ start: cursor.subarray(1), reusesBuffers: true })) {
    if (leftRows-- <= 0 || leftBytes <= 0) return { sums, next: concat([Buffer.of(table), row.key]) };
    leftBytes -= row.stored.length;
    if (isOfKeys) sums.addKey(row);
    else sums.addPart(row);
  }
  return { sums, next: isOfKeys ? Buffer.of(TABLES.parts) : undefined };
}
