/**
 * The file in which the records are stored. Reads throw DamageError.
 *
 * @format mojave: `records/`
 * An LMDB file of named values. Each value is followed by a CRC-32 of the name and value. The first row marks this
 * format.
 * @since 0.2.0: the checksums. The file is converted at the first start, after the chain's database. Older releases
 * fail on that database before they open this file.
 */
import { join } from "node:path";
import { damageIn, type Pace } from "@coracle/base/integrity";
import { asLmdbDamage, scrubLmdbFile } from "@coracle/base/lmdb";
import { type Bytes, EMPTY, reportDamage, verifyChecksum, withChecksum } from "@coracle/evm";
import type { RootDatabase, Transaction } from "lmdb";
import { MojaveError } from "../errors.ts";
import type { NamedValue } from "./records.ts";

export type Table = RootDatabase<Buffer, Bytes>;

export interface Row {
  readonly key: Bytes;
  readonly value: Bytes;
}

/** The first row. Earlier versions' files lack it. While they get checksums, its value is the last name that has one. */
export const FORMAT_KEY = Buffer.from(" checksums");
export const FORMAT_ROW: Bytes = withChecksum(FORMAT_KEY, EMPTY);

const ROWS_PER_TRANSACTION = 20_000;
const BYTES_PER_TRANSACTION = 8 << 20;
/** If one of the first rows has a checksum, the file is not an earlier version's, but has lost its first row. */
const SAMPLE_ROWS = 4;
const WRONG_CHECKSUM = "a record's checksum does not match";

export const recordsFileIn = (dir: string): string => join(dir, "data.mdb");

export class RecordsFile {
  readonly #db: Table;
  readonly #dir: string;
  /** False only for one who reads beside a sequencer of an earlier version. */
  readonly #hasChecksums: boolean;

  /** Adds the checksums to an earlier version's file, unless it may only read. A crash meanwhile does no harm. */
  constructor(db: Table, dir: string, isReadOnly: boolean) {
    this.#db = db;
    this.#dir = dir;
    try {
      const progress = this.#migrationProgress();
      this.#hasChecksums = !isReadOnly || progress !== undefined;
      if (progress?.length === 0) return;
      if (!isReadOnly) this.#addChecksums(progress ?? FORMAT_KEY);
      else if (progress) throw new MojaveError("refused", `${dir} is being upgraded. Try again once its program runs.`);
    } catch (error) {
      throw this.#reported(error);
    }
  }

  /** The row with its checksum, which is verified. */
  get(key: Bytes): Bytes | undefined {
    try {
      const value = this.#db.getBinary(key);
      if (value) return this.#verified({ key, value }).value;
    } catch (error) {
      throw this.#reported(error);
    }
    const [next] = this.from(key);
    if (next && Buffer.compare(next.key, key) === 0) throw this.#damage("a record is not found by its name");
    return undefined;
  }

  /**
   * The verified rows from `start` to the file's end. A damaged name hides its row, or misleads the search. Either shows
   * in the rows between which the search ends, so the one before `start` is verified too.
   */
  *from(start: Bytes, isReversed = false, transaction?: Transaction): Generator<Row> {
    const sign = isReversed ? -1 : 1;
    const range = { start, ...(transaction && { transaction }) };
    try {
      for (const row of this.#db.getRange({ ...range, reverse: !isReversed, limit: 1 }))
        this.#requireOrder(sign * Buffer.compare(this.#verified(row).key, start));
      let last = start;
      for (const row of this.#db.getRange({ ...range, reverse: isReversed })) {
        this.#requireOrder(sign * Buffer.compare(last, row.key));
        last = row.key;
        yield this.#verified(row);
      }
    } catch (error) {
      throw this.#reported(error);
    }
  }

  /** A copy of a verified row's value, without the checksum. */
  contentOf(row: Bytes): Bytes {
    return new Uint8Array(this.#hasChecksums ? row.subarray(0, -FORMAT_ROW.length) : row);
  }

  recordOf({ key, value }: Row): NamedValue {
    return [Buffer.from(key).toString(), this.contentOf(value)];
  }

  scrub(pace: Pace): Promise<void> {
    const checkRow = (_: string, key: Buffer, row: Buffer) => (verifyChecksum(key, row) ? undefined : WRONG_CHECKSUM);
    return scrubLmdbFile(this.#dir, this.#db, pace, { checkRow });
  }

  /** The value of `FORMAT_KEY`. */
  #migrationProgress(): Bytes | undefined {
    const rows = [...this.#db.getRange({ limit: SAMPLE_ROWS })];
    const contents = rows.map(({ key, value }) => verifyChecksum(key, value));
    const hasFormat = rows[0] !== undefined && FORMAT_KEY.equals(rows[0].key);
    if (hasFormat ? !contents[0] : contents.some(Boolean)) throw this.#damage(WRONG_CHECKSUM);
    return contents[0];
  }

  #addChecksums(after: Bytes): void {
    const db = this.#db;
    for (let start = after; start.length > 0;) {
      start = db.transactionSync(() => {
        const rows = [...this.#batchAfter(start)];
        for (const { key, value } of rows) db.putSync(key, withChecksum(key, value));
        const last = rows.at(-1)?.key ?? EMPTY;
        db.putSync(FORMAT_KEY, withChecksum(FORMAT_KEY, last));
        return last;
      });
    }
    db.resetReadTxn();
  }

  /** Also bounded in bytes, since a record may hold a whole transaction of Bitcoin. */
  *#batchAfter(start: Bytes): Generator<Row> {
    let bytes = 0;
    for (const row of this.#db.getRange({ start, exclusiveStart: true, limit: ROWS_PER_TRANSACTION })) {
      yield row;
      bytes += row.value.length;
      if (bytes >= BYTES_PER_TRANSACTION) return;
    }
  }

  #verified(row: Row): Row {
    if (!this.#hasChecksums || verifyChecksum(row.key, row.value as Buffer)) return row;
    throw this.#damage(WRONG_CHECKSUM);
  }

  #requireOrder(comparison: number): void {
    if (comparison > 0) throw this.#damage("its records are out of order");
  }

  #damage(problem: string): Error {
    return reportDamage({ file: recordsFileIn(this.#dir), problem });
  }

  #reported(error: unknown): unknown {
    const damage = damageIn(error) ? undefined : damageIn(asLmdbDamage(error, this.#dir));
    return damage ? reportDamage(damage) : error;
  }
}
