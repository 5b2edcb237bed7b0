/** Reads and writes the rows of one table of LMDB's file. What is read is checked, since LMDB itself checks nothing. */
import type { Database, RangeOptions } from "lmdb";
import { copyOf, copyOfRange, EMPTY } from "../../buffers.ts";
import { uint32At } from "../encoding/bytes.ts";
import { ReusedBuffer } from "../encoding/reused-buffer.ts";
import { CHECKSUM_BYTES, checksum, isShortAndIntact, verifyChecksum, withChecksum } from "../encoding/row-checksum.ts";
import { firstExpiryIn, isCollection, MAX_HEADER_BYTES, NO_EXPIRY_TAG } from "../encoding/value.ts";
import { MAX_KEY_BYTES, MAX_ROW_KEY_BYTES, type RangeQuery, type Row } from "../keyspace.ts";
import type { ExpiringKey } from "../memtable/layer.ts";
import { corrupt } from "./damage.ts";
import { expiringKeyIn } from "./expiry-index.ts";
import { meanRowBytesOf } from "./pages.ts";
import type { ReadAhead } from "./read-ahead.ts";

export type Table = Database<Buffer, Buffer>;
type ReadTransaction = ReturnType<Table["useReadTransaction"]>;
export interface View {
  readonly transaction: ReadTransaction;
}
/** The real signature of `getBinary`; lmdb's types omit the last parameter. */
type Read = (this: Table, key: Uint8Array, view?: View) => Buffer | undefined;

/** Every key is stored with this byte in front, because Redis allows empty keys and LMDB does not. */
export const KEY_PREFIX = 1;

/** `getHeader` truncates strings that are longer than this. */
const LONG_BYTES = 1024;
/** `getHeader` does not verify the checksum of a longer string, so that its cost is bounded. */
const MAX_VERIFIED_BYTES = 64 * 1024;

export const keyEncoder = {
  writeKey(key: Uint8Array, target: Uint8Array, start: number): number {
    target[start] = KEY_PREFIX;
    target.set(key, start + 1);
    return start + 1 + key.length;
  },
  readKey: (source: Uint8Array, start: number, end: number): Buffer =>
    copyOfRange(source as Buffer, start + 1, Math.max(start + 1, end)),
};

export interface RowTable {
  /** The rows have checksums (row-checksum.ts): read them by `get` and `rows`, write them by `put`. */
  readonly data: Table;
  readonly expiries: Table;
  /** The bytes belong to LMDB, and are valid until its next call. */
  get(key: Uint8Array): Uint8Array | undefined;
  /** A copy of the row, but only the tag and expiry of a long string. */
  getHeader(key: Uint8Array): Buffer | undefined;
  /** The length of what `get` would return. Does not verify the checksum. */
  lengthOf(key: Uint8Array): number | undefined;
  rows(query: RangeQuery, transaction?: ReadTransaction): Iterable<Row>;
  /** Entries of the expiry index. They have no checksum, so each suspect one is compared with its row: by default, all. */
  expiring(query: RangeQuery, view?: View, isSuspect?: (key: Buffer) => boolean): Iterable<ExpiringKey>;
  /** Calls `beforeReplace` first, unless the key is known to be new. */
  put(key: Uint8Array, stored: Uint8Array, beforeReplace?: (key: Uint8Array) => void): void;
  /** Brings about the first `count` rows into the page cache, before they are removed. */
  cacheFirst(count: number): void;
}

/** What the tables of one file share. */
export interface OpenFile {
  readonly dir: string;
  view(): View | undefined;
  /** Takes every error of a read, and returns the one to throw. */
  reported(error: unknown): unknown;
}

/** lmdb throws for a key that is too long for any row. Inside a log entry, that would crash every member. */
export const read = (table: Table, key: Uint8Array, view?: View): Buffer | undefined =>
  key.length > MAX_ROW_KEY_BYTES ? undefined : (table.getBinary as unknown as Read).call(table, key, view);

/** Like `read`, without a copy: the bytes belong to LMDB, and are valid until its next call. */
const borrow = (table: Table, key: Uint8Array, view?: View): Buffer | undefined =>
  key.length > MAX_ROW_KEY_BYTES ? undefined : (table.getBinaryFast as unknown as Read).call(table, key, view);

export function rowTableOf(
  { dir, view, reported }: OpenFile,
  data: Table,
  expiries: Table,
  readAhead: ReadAhead,
): RowTable {
  const damaged = (key: Uint8Array): never => {
    throw reported(corrupt(dir, `the row of a key of ${key.length} bytes has a wrong checksum`));
  };
  const verified = (key: Uint8Array, row: Buffer): Buffer => verifyChecksum(key, row) ?? damaged(key);
  const copying = verifying(data, damaged, copyOfRange, ownBytes);
  const omitting = verifying(data, damaged, copyOfRange, ownBytes, true);
  const find = (key: Uint8Array, from = view()): Buffer | undefined => {
    try {
      readAhead.beforeLookup(key);
      const row = borrow(data, key, from);
      readAhead.afterLookup(row?.length ?? 0);
      return row;
    } catch (error) {
      throw reported(error);
    }
  };
  const hasRow = ({ key, expiresAt }: ExpiringKey, from: View | undefined): boolean => {
    const row = find(key, from);
    return row !== undefined && firstExpiryIn(row) === expiresAt;
  };
  return {
    data,
    expiries,
    get: (key) => {
      const row = find(key);
      return row && verified(key, row);
    },
    getHeader: (key) => {
      const row = find(key);
      if (!row) return undefined;
      if (row.length <= LONG_BYTES || isCollection(row)) return copyOf(verified(key, row));
      return copyOf((row.length > MAX_VERIFIED_BYTES ? row : verified(key, row)).subarray(0, MAX_HEADER_BYTES));
    },
    lengthOf: (key) => {
      const bytes = find(key);
      return bytes && bytes.length - CHECKSUM_BYTES;
    },
    *rows(query, transaction = view()?.transaction) {
      const walked = query.reusesBuffers ? reusingBuffers(data, damaged) : query.omitsStrings ? omitting : copying;
      const options = optionsOf(query, transaction);
      const onRow = query.isReverse ? undefined : readAhead.beginScan();
      try {
        if (query.keysOnly) for (const key of walked.getKeys(options)) yield { key, stored: EMPTY };
        else
          for (const { key, value } of walked.getRange(options)) {
            onRow?.(key, value.length);
            yield { key, stored: value };
          }
      } catch (error) {
        throw reported(error);
      }
    },
    *expiring(query, from = view(), isSuspect = () => true) {
      try {
        for (const key of expiries.getKeys(optionsOf(query, from?.transaction))) {
          const entry = expiringKeyIn(key);
          if (!entry || (isSuspect(entry.key) && !hasRow(entry, from)))
            throw corrupt(dir, "its expiry index disagrees with a row");
          yield entry;
        }
      } catch (error) {
        throw reported(error);
      }
    },
    put: putterOf(data),
    cacheFirst: (count) => readAhead.loadRows(FIRST_KEY, count, meanRowBytesOf(data)),
  };
}

const APPEND = { append: true };
const PUTS_PER_APPEND_ATTEMPT = 64;

/**
 * Rows that come in key order at the table's end, as in a restore, are appended. That needs no search, and fills each
 * page instead of splitting it. LMDB refuses to append any other row, so after a refusal it is only tried now and then.
 */
function putterOf(table: Table): RowTable["put"] {
  let putsUntilAttempt = 0;
  return (key, stored, beforeReplace) => {
    const row = withChecksum(key, stored);
    if (putsUntilAttempt > 0) putsUntilAttempt--;
    // lmdb's types omit the result.
    else if ((table.putSync(key as Buffer, row, APPEND) as unknown) === true) return;
    else putsUntilAttempt = PUTS_PER_APPEND_ATTEMPT;
    beforeReplace?.(key);
    table.putSync(key as Buffer, row);
  };
}

export const countOf = (table: Table): number => (table.getStats() as { entryCount: number }).entryCount;

/** A view of the table for one scan, which reuses one buffer for all keys and one for all verified values. */
function reusingBuffers(table: Table, damaged: (key: Uint8Array) => never): Table {
  const [keys, values] = [new ReusedBuffer(), new ReusedBuffer()];
  return verifying(table, damaged, keys.copyOf.bind(keys), values.copyOf.bind(values));
}

const EMPTY_STRING = Buffer.of(NO_EXPIRY_TAG);

type Copy = (source: Buffer, start: number, end: number) => Buffer;

/** lmdb gives a row of this length a buffer of its own, unless it marks the buffer as the one that it reuses. */
const ownBytes: Copy = (row, start, end) =>
  end > MAX_VERIFIED_BYTES && !("isGlobal" in row) ? row.subarray(start, end) : copyOfRange(row, start, end);

/** A view of the table whose scans yield verified values. lmdb's own copy of a short row takes longer than its search. */
function verifying(
  table: Table,
  damaged: (key: Uint8Array) => never,
  copyKey: Copy,
  copyValue: Copy,
  omitsStrings = false,
): Table {
  let key: Buffer = EMPTY;
  const readKey: typeof keyEncoder.readKey = (source, start, end) => {
    key = copyKey(source as Buffer, start + 1, Math.max(start + 1, end));
    return key;
  };
  // lmdb reads a row's key first. With `decoderCopies`, it passes its own buffer, of which `length` bytes are the row.
  const decode = (row: Buffer, length: number): Buffer => {
    const end = length - CHECKSUM_BYTES;
    if (omitsStrings && row[0] === NO_EXPIRY_TAG && isShortAndIntact(key, row, end)) return EMPTY_STRING;
    const stored = end < 0 ? damaged(key) : copyValue(row, 0, end);
    return uint32At(row, end) === checksum(key, stored) ? stored : damaged(key);
  };
  return Object.assign(Object.create(table) as Table, { readKey, decoder: { decode }, decoderCopies: true });
}

function optionsOf(query: RangeQuery, transaction?: ReadTransaction): RangeOptions {
  const {
    start = FIRST_KEY,
    afterStart = false,
    end,
    includeEnd = true,
    isReverse = false,
    limit,
  } = withShortBounds(query);
  // In a reverse walk, LMDB's `start` is the upper end.
  return {
    reverse: isReverse,
    start: isReverse ? (end ?? AFTER_ALL_KEYS) : start,
    exclusiveStart: isReverse ? !includeEnd : afterStart,
    end: isReverse ? start : end,
    inclusiveEnd: isReverse ? !afterStart : end !== undefined && includeEnd,
    limit,
    transaction,
  } as RangeOptions;
}

/** lmdb also throws for a range bound that is longer than any key. A truncated bound selects the same rows. */
function withShortBounds(query: RangeQuery): RangeQuery {
  const { start = EMPTY, end = EMPTY } = query;
  if (start.length <= MAX_ROW_KEY_BYTES && end.length <= MAX_ROW_KEY_BYTES) return query;
  return {
    ...query,
    ...(start.length > MAX_ROW_KEY_BYTES && { start: start.subarray(0, MAX_ROW_KEY_BYTES), afterStart: true }),
    ...(end.length > MAX_ROW_KEY_BYTES && { end: end.subarray(0, MAX_ROW_KEY_BYTES), includeEnd: true }),
  };
}

const FIRST_KEY = EMPTY;
/** Sorts after every key, even the longest. */
const AFTER_ALL_KEYS = Buffer.alloc(MAX_KEY_BYTES + 1, 0xff);
