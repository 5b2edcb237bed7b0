/** Checks rows where they lie in their pages: in the data file, or in a copy on its way. */
import type { PageRow, VisitRow } from "@coracle/base/lmdb";
import { uint48At } from "../encoding/bytes.ts";
import { CHECKSUM_BYTES, checksumOfRange, hasRightChecksum } from "../encoding/row-checksum.ts";
import { firstExpiryAt } from "../encoding/value.ts";
import { INDEX_TIME_BYTES } from "../lmdb/expiry-index.ts";
import { KEY_PREFIX } from "../lmdb/lmdb-rows.ts";
import { ALL_TABLES, TABLE_NAMES } from "../lmdb/table-names.ts";

const MALFORMED_KEY = "a row has a malformed key";
export const WRONG_INDEX = "its expiry index disagrees with a row";

const FILE_BYTES_PER_SUM = 1024;
const MAX_SUMS = 2 ** 20;

export const checkKey: VisitRow = ({ page, keyStart, keyEnd }) =>
  keyEnd > keyStart && page[keyStart] === KEY_PREFIX ? undefined : MALFORMED_KEY;

export const checkDataRow: VisitRow = (row) =>
  checkKey(row) ?? (hasRightChecksum(row) ? undefined : "a row has a wrong checksum");

export const fileKeyOf = (key: Uint8Array): Buffer => Buffer.concat([Buffer.of(KEY_PREFIX), key]);

/** These two are views, valid while the row is visited. */
export const keyOfRow = (row: PageRow): Buffer => row.key(1);
export const storedOfRow = ({ bytes, start, end }: PageRow): Buffer => bytes.subarray(start, end - CHECKSUM_BYTES);

/**
 * The checks for one pass over all tables. An index entry has no checksum, and to look up its row is a random read. So each
 * row that expires adds a hash of its key and time to a sum, and each entry subtracts its own. Writes during the pass
 * leave a remainder too, so keys are spread over many sums, and only those with a remainder need the lookup.
 */
export class RowChecks {
  readonly tables = ALL_TABLES;
  readonly #sums: Int32Array;

  /** Without the file's size there is one sum, which suffices if nothing is written. */
  constructor(fileBytes = 0) {
    this.#sums = new Int32Array(Math.min(MAX_SUMS, 1 + Math.floor(fileBytes / FILE_BYTES_PER_SUM)));
  }

  get doIndexesAgree(): boolean {
    return this.#sums.every((sum) => sum === 0);
  }

  readonly isSuspect = (key: Buffer): boolean => this.#sums[this.#placeOf(checksumOfRange(key, 0, key.length))] !== 0;

  readonly visitTable = (name: string): VisitRow => {
    const data = (TABLE_NAMES.data as readonly string[]).indexOf(name);
    const index = (TABLE_NAMES.expiries as readonly string[]).indexOf(name);
    if (data >= 0) return (row) => checkDataRow(row) ?? this.#addRow(data, row);
    if (index >= 0) return (row) => checkKey(row) ?? this.#subtractEntry(index, row);
    return name === TABLE_NAMES.meta ? checkKey : () => MALFORMED_KEY;
  };

  #addRow(table: number, { page, keyStart, keyEnd, bytes, start }: PageRow): undefined {
    const timeMs = firstExpiryAt(bytes, start);
    if (timeMs !== undefined) this.#add(1, table, checksumOfRange(page, keyStart + 1, keyEnd), timeMs);
  }

  #subtractEntry(table: number, { page, keyStart, keyEnd }: PageRow): string | undefined {
    const rowKeyStart = keyStart + 1 + INDEX_TIME_BYTES;
    if (rowKeyStart > keyEnd) return WRONG_INDEX;
    this.#add(-1, table, checksumOfRange(page, rowKeyStart, keyEnd), uint48At(page, keyStart + 1));
    return undefined;
  }

  #add(sign: number, table: number, keyHash: number, timeMs: number): void {
    const hash = mix(mix(mix(keyHash ^ ~table) ^ timeMs) ^ (timeMs / 2 ** 32));
    const place = this.#placeOf(keyHash);
    this.#sums[place] = (this.#sums[place] as number) + sign * hash;
  }

  #placeOf(keyHash: number): number {
    return (keyHash >>> 2) % this.#sums.length;
  }
}

/** One-to-one, so that a single changed byte always changes the sum. */
function mix(word: number): number {
  const product = Math.imul(word, 0x9e3779b1);
  return product ^ (product >>> 15);
}
