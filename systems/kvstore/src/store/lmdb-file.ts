/**
 * The ordered map on disk: LMDB, in one file. The data consists of a table of keys, a table for the rows
 * ("parts") of large collections, and an expiry index (time, key) for each. There are two such table sets, so that
 * a restore can fill one while the other is read. One more table holds the store's metadata, such as which of
 * the two table sets is live.
 *
 * Durability: a transaction returns once it is on disk. If the process is killed or the power fails, the file holds the
 * state after a whole transaction. (LMDB's overlapping sync keeps the pages of the newest transaction on disk until a
 * newer one is there.) The log has everything since the last `flush` and replays the rest. Because a transaction waits
 * for the disk, large ones belong in the thread of lmdb-writer.ts.
 */
import { type Database, open, type RangeOptions, type RootDatabase } from "lmdb";
import { copyOf, EMPTY } from "../buffers.ts";
import { uint32At } from "./bytes.ts";
import { corrupt } from "./datafile.ts";
import { asDiskError, isNearlyFull, NEARLY_FULL_BYTES } from "./disk-errors.ts";
import { MAX_KEY_BYTES, MAX_ROW_KEY_BYTES, type RangeQuery, type Row } from "./keyspace.ts";
import { type FileUse, useOf } from "./pages.ts";
import { ReusedBuffer } from "./reused-buffer.ts";
import { CHECKSUM_BYTES, checksum, verifyChecksum, withChecksum } from "./row-checksum.ts";
import { isCollection, MAX_HEADER_BYTES } from "./value.ts";

type Table = Database<Buffer, Buffer>;
export interface ReadableTable {
  getBinary(key: Buffer): Buffer | undefined;
}
type ReadTransaction = ReturnType<Table["useReadTransaction"]>;
interface View {
  readonly transaction: ReadTransaction;
}
/** The real signature of `getBinary`; lmdb's types omit the last parameter. */
type Read = (this: Table, key: Uint8Array, view?: View) => Buffer | undefined;

/**
 * LMDB's flag: make a transaction visible before it is synced. With overlapping sync, the commit still returns after
 * the sync.
 */
const NO_SYNC_FLUSH = 0x10000;
/** LMDB's flag: undo the writes of a transaction that throws. */
const ABORTABLE = 1;
/** Every key is stored with this byte in front, because Redis allows empty keys and LMDB does not. */
const KEY_PREFIX = 1;

/** `getHeader` truncates strings that are longer than this. */
const LONG_BYTES = 1024;
/** `getHeader` does not verify the checksum of a longer string, so that its cost is bounded. */
const MAX_VERIFIED_BYTES = 64 * 1024;

/**
 * The address space that is mapped at first; it takes neither memory nor disk. When the file outgrows its map, lmdb
 * makes a larger one and keeps the old one. Each map has page tables of its own, and its pages count as resident again.
 */
const FIRST_MAP_BYTES = 2 ** 30;

const keyEncoder = {
  writeKey(key: Uint8Array, target: Uint8Array, start: number): number {
    target[start] = KEY_PREFIX;
    target.set(key, start + 1);
    return start + 1 + key.length;
  },
  readKey: (source: Uint8Array, start: number, end: number): Buffer => Buffer.from(source.subarray(start + 1, end)),
};

const TABLE_OPTIONS = { encoding: "binary", cache: false, keyEncoder } as const;

/** One of the two table sets for the data, of which one is live. */
export type TableSet = 0 | 1;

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
  put(key: Uint8Array, stored: Uint8Array): void;
}

/** One item per table, in the order: keys of table set 0, keys of set 1, parts of set 0, parts of set 1. */
export type PerTable<T> = readonly [T, T, T, T];
export type TableIndex = 0 | 1 | 2 | 3;
export const partsOf = (tableSet: TableSet): TableIndex => (tableSet === 0 ? 2 : 3);

export interface LmdbFile {
  /** Runs the change in one transaction. If it throws, nothing is changed. */
  transact<T>(change: () => T): T;
  readonly tables: PerTable<RowTable>;
  readonly meta: Table;
  /** The read transaction that `get` and `rows` use, once `renew` was called. */
  readonly view: ReadTransaction | undefined;
  /** Starts a new read transaction. Reads see its data until the next call, or until this thread writes. */
  renew(): void;
  /** Gives up the view of `renew`, which keeps old pages from being reused. */
  release(): void;
  /** A view that stays the same while writes go on. Release it soon: it keeps old pages from being reused. */
  freeze(): {
    readonly meta: ReadableTable;
    rows(tableIndex: TableIndex, query?: RangeQuery): Iterable<Row>;
    release(): void;
  };
  /** The file's size, and the free space in it that later writes reuse. Read this right after `renew`. */
  readonly use: FileUse;
  /** Whether the file and the disk have so little room that it only suffices to empty the data file. */
  readonly isFull: boolean;
  /** Resolves when everything committed is on disk. */
  flush(): Promise<void>;
  close(): Promise<void>;
}

/** lmdb throws for a key that is too long for any row. Inside a log entry, that would crash every member. */
const read = (table: Table, key: Uint8Array, view?: View): Buffer | undefined =>
  key.length > MAX_ROW_KEY_BYTES ? undefined : (table.getBinary as unknown as Read).call(table, key, view);

/** Like `read`, without a copy: the bytes belong to LMDB, and are valid until its next call. */
const borrow = (table: Table, key: Uint8Array, view?: View): Buffer | undefined =>
  key.length > MAX_ROW_KEY_BYTES ? undefined : (table.getBinaryFast as unknown as Read).call(table, key, view);

export function openLmdb(dir: string): LmdbFile {
  const env: RootDatabase<Buffer, Buffer> = open({
    ...TABLE_OPTIONS,
    path: dir,
    noSubdir: false,
    maxDbs: 16,
    maxReaders: 64,
    // Windows would make the file as large as the map.
    ...(process.platform !== "win32" && { mapSize: FIRST_MAP_BYTES }),
  });
  const table = (name: string): Table => env.openDB({ ...TABLE_OPTIONS, name });
  const meta = table("facts");
  const damaged = (key: Uint8Array): never => {
    throw corrupt(dir, `the row of a key of ${key.length} bytes has a wrong checksum`);
  };
  const verified = (key: Uint8Array, row: Buffer): Buffer => verifyChecksum(key, row) ?? damaged(key);
  let view: View | undefined;
  const rowTable = (data: Table, expiries: Table): RowTable => ({
    data,
    expiries,
    get: (key) => {
      const row = borrow(data, key, view);
      return row && verified(key, row);
    },
    getHeader: (key) => {
      const row = borrow(data, key, view);
      if (!row) return undefined;
      if (row.length <= LONG_BYTES || isCollection(row)) return copyOf(verified(key, row));
      return copyOf((row.length > MAX_VERIFIED_BYTES ? row : verified(key, row)).subarray(0, MAX_HEADER_BYTES));
    },
    lengthOf: (key) => {
      const bytes = borrow(data, key, view);
      return bytes && bytes.length - CHECKSUM_BYTES;
    },
    *rows(query, transaction = view?.transaction) {
      const walked = query.reusesBuffers ? reusingBuffers(data, damaged) : data;
      if (query.keysOnly) for (const key of keysOf(walked, query, transaction)) yield { key, stored: EMPTY };
      else if (query.reusesBuffers)
        for (const { key, value } of walked.getRange(optionsOf(query, transaction))) yield { key, stored: value };
      else for (const { key, stored } of rowsOf(data, query, transaction)) yield { key, stored: verified(key, stored) };
    },
    put: (key, stored) => void data.putSync(key as Buffer, withChecksum(key, stored)),
  });
  const tables = [
    rowTable(table("data"), table("expiries")),
    rowTable(table("data-2"), table("expiries-2")),
    rowTable(table("parts"), table("parts-expiries")),
    rowTable(table("parts-2"), table("parts-expiries-2")),
  ] as const;
  const allTables = [meta, ...tables.flatMap(({ data, expiries }) => [data, expiries])];
  const renew = (): void => {
    view?.transaction.done();
    env.resetReadTxn();
    view = { transaction: meta.useReadTransaction() };
  };
  return {
    tables,
    meta,
    get view() {
      return view?.transaction;
    },
    renew,
    release: () => {
      view?.transaction.done();
      view = undefined;
      env.resetReadTxn();
    },
    transact: (change) => {
      try {
        return meta.transactionSync(change, (NO_SYNC_FLUSH | ABORTABLE) as never);
      } catch (error) {
        throw asDiskError(error, dir);
      } finally {
        if (view) renew();
      }
    },
    freeze: () => {
      const transaction = meta.useReadTransaction();
      return {
        rows: (tableIndex, query = {}) => tables[tableIndex].rows(query, transaction),
        meta: { getBinary: (name) => read(meta, name, { transaction }) },
        release: () => transaction.done(),
      };
    },
    get use() {
      return useOf(allTables);
    },
    get isFull() {
      return isNearlyFull(dir) && useOf(allTables).reusableBytes < NEARLY_FULL_BYTES;
    },
    flush: async () => {
      await env.flushed;
    },
    close: () => {
      view?.transaction.done();
      return env.close();
    },
  };
}

/** A view of the table for one scan, which reuses one buffer for all keys and one for all verified values. */
function reusingBuffers(table: Table, damaged: (key: Uint8Array) => never): Table {
  const [keys, values] = [new ReusedBuffer(), new ReusedBuffer()];
  let key: Buffer = EMPTY;
  const readKey: typeof keyEncoder.readKey = (source, start, end) => {
    key = keys.copyOf(source, start + 1, end);
    return key;
  };
  // lmdb reads a row's key first. With `decoderCopies`, it passes its own buffer, of which `length` bytes are the row.
  const decode = (row: Uint8Array, length: number): Buffer => {
    const end = length - CHECKSUM_BYTES;
    const stored = end < 0 ? damaged(key) : values.copyOf(row, 0, end);
    return uint32At(row, end) === checksum(key, stored) ? stored : damaged(key);
  };
  return Object.assign(Object.create(table) as Table, { readKey, decoder: { decode }, decoderCopies: true });
}

/** Rows in byte order of their keys, or in reverse. */
export function* rowsOf(table: Table, query: RangeQuery, transaction?: ReadTransaction): Generator<Row> {
  for (const { key, value } of table.getRange(optionsOf(query, transaction))) yield { key, stored: value };
}

const keysOf = (table: Table, query: RangeQuery, transaction?: ReadTransaction): Iterable<Buffer> =>
  table.getKeys(optionsOf(query, transaction));

const optionsOf = (query: RangeQuery, transaction?: ReadTransaction): RangeOptions => ({
  ...(query.isReverse ? downwards : upwards)(withShortBounds(query)),
  ...(query.limit !== undefined && { limit: query.limit }),
  ...(transaction && { transaction }),
});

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

const upwards = ({ start, afterStart = false, end, includeEnd = true }: RangeQuery): RangeOptions => ({
  start: start ?? FIRST_KEY,
  exclusiveStart: afterStart,
  ...(end && { end, inclusiveEnd: includeEnd }),
});

/** In a reverse walk, LMDB's `start` is the upper end. */
const downwards = ({ start, afterStart = false, end, includeEnd = true }: RangeQuery): RangeOptions => ({
  reverse: true,
  start: end ?? AFTER_ALL_KEYS,
  exclusiveStart: !includeEnd,
  end: start ?? FIRST_KEY,
  inclusiveEnd: !afterStart,
});
