/**
 * The ordered map on disk (the "tree"): LMDB, in one file. The data consists of a table of keys, a table for the rows
 * ("parts") of large collections, and an expiry index (time, key) for each. There are two such sets ("banks"), so that
 * a restore can fill one while the other is read. One more table holds the store's metadata ("facts"), such as which of
 * the two banks is live.
 *
 * Durability: a transaction returns once it is on disk. If the process is killed or the power fails, the file holds the
 * state after a whole transaction. (LMDB's overlapping sync keeps the pages of the newest transaction on disk until a
 * newer one is there.) The log has everything since the last `flush` and replays the rest. Because a transaction waits
 * for the disk, large ones belong in the thread of tree-writer.ts.
 */
import { type Database, open, type RangeOptions, type RootDatabase } from "lmdb";
import { uint32At } from "./bytes.ts";
import { corrupt } from "./datafile.ts";
import { asDiskError, HARDLY_ANY_BYTES, isNearlyFull } from "./disk.ts";
import { MAX_KEY_BYTES, type RangeQuery, type Row } from "./keyspace.ts";
import { type FileUse, useOf } from "./pages.ts";
import { ReusedBuffer } from "./reused-buffer.ts";
import { checksum, SEAL_BYTES, sealed, unsealed } from "./seal.ts";
import { isCollection, OUTLINE_BYTES } from "./value.ts";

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

/** From this length on, `outline` cuts a string. */
const LONG_BYTES = 64 * 1024;

const keyEncoder = {
  writeKey(key: Uint8Array, target: Uint8Array, start: number): number {
    target[start] = KEY_PREFIX;
    target.set(key, start + 1);
    return start + 1 + key.length;
  },
  readKey: (source: Uint8Array, start: number, end: number): Buffer => Buffer.from(source.subarray(start + 1, end)),
};

const TABLE_OPTIONS = { encoding: "binary", cache: false, keyEncoder } as const;

/** One of the two banks for the data, of which one is live. */
export type Bank = 0 | 1;

export interface Content {
  /** The rows have checksums (seal.ts): read them by `get` and `rows`, write them by `put`. */
  readonly data: Table;
  readonly expiries: Table;
  get(key: Uint8Array): Buffer | undefined;
  /** Like `get`, but of a long string only the tag and the expiry, unchecked. The rest is not even read. */
  outline(key: Uint8Array): Buffer | undefined;
  /** The length of what `get` would return, unchecked. */
  lengthOf(key: Uint8Array): number | undefined;
  rows(query: RangeQuery, transaction?: ReadTransaction): Iterable<Row>;
  put(key: Uint8Array, stored: Uint8Array): void;
}

/** A table of rows: the keys of a bank, or the parts of their collections. */
export type Slots<T> = readonly [T, T, T, T];
export type Slot = 0 | 1 | 2 | 3;
export const partsOf = (bank: Bank): Slot => (bank === 0 ? 2 : 3);

export interface Tree {
  /** Runs the change in one transaction. If it throws, nothing is changed. */
  transact<T>(change: () => T): T;
  /** The tables of rows, by `Slot`. */
  readonly contents: Slots<Content>;
  readonly facts: Table;
  /** The view from which `get` and `rows` read outside of transactions, once `renew` was called. */
  readonly view: ReadTransaction | undefined;
  /**
   * From now on, reads see the present tree, whatever other threads write. This lasts until the next call, or until
   * this thread writes.
   */
  renew(): void;
  /** Gives up the view of `renew`, which keeps old pages from being reused. */
  release(): void;
  /** A view that stays the same while writes go on. Release it soon: it keeps old pages from being reused. */
  freeze(): { readonly facts: ReadableTable; rows(slot: Slot, query?: RangeQuery): Iterable<Row>; release(): void };
  /**
   * The file's size, and the free room inside it that later writes use before the file grows. Read this right after
   * `renew`.
   */
  readonly use: FileUse;
  /** Whether hardly any room is left in the file and on the disk: just enough to empty the tree. */
  readonly isFull: boolean;
  /** Resolves when everything committed is on disk. */
  flush(): Promise<void>;
  close(): Promise<void>;
}

const read = (table: Table, key: Uint8Array, view?: View): Buffer | undefined =>
  (table.getBinary as unknown as Read).call(table, key, view);

export function openTree(dir: string): Tree {
  const env: RootDatabase<Buffer, Buffer> = open({
    ...TABLE_OPTIONS,
    path: dir,
    noSubdir: false,
    maxDbs: 16,
    maxReaders: 64,
  });
  const table = (name: string): Table => env.openDB({ ...TABLE_OPTIONS, name });
  const facts = table("facts");
  const damaged = (key: Uint8Array): never => {
    throw corrupt(dir, `the row of a key of ${key.length} bytes has a wrong checksum`);
  };
  const opened = (key: Uint8Array, row: Buffer): Buffer => unsealed(key, row) ?? damaged(key);
  let view: View | undefined;
  const content = (data: Table, expiries: Table): Content => ({
    data,
    expiries,
    get: (key) => {
      const row = read(data, key, view);
      return row && opened(key, row);
    },
    outline: (key) => {
      // These bytes belong to LMDB, and are valid until its next call.
      const bytes = (data.getBinaryFast as unknown as Read).call(data, key, view);
      if (!bytes) return undefined;
      const isCut = bytes.length > LONG_BYTES && !isCollection(bytes);
      const row = Buffer.from(bytes.subarray(0, isCut ? OUTLINE_BYTES : bytes.length));
      return isCut ? row : opened(key, row);
    },
    lengthOf: (key) => {
      const bytes = (data.getBinaryFast as unknown as Read).call(data, key, view);
      return bytes && bytes.length - SEAL_BYTES;
    },
    *rows(query, transaction = view?.transaction) {
      const walked = query.reusesBuffers ? reusingBuffers(data, damaged) : data;
      if (query.keysOnly) for (const key of keysOf(walked, query, transaction)) yield { key, stored: NOTHING };
      else if (query.reusesBuffers)
        for (const { key, value } of walked.getRange(optionsOf(query, transaction))) yield { key, stored: value };
      else for (const { key, stored } of rowsOf(data, query, transaction)) yield { key, stored: opened(key, stored) };
    },
    put: (key, stored) => void data.putSync(key as Buffer, sealed(key, stored)),
  });
  const contents = [
    content(table("data"), table("expiries")),
    content(table("data-2"), table("expiries-2")),
    content(table("parts"), table("parts-expiries")),
    content(table("parts-2"), table("parts-expiries-2")),
  ] as const;
  const tables = [facts, ...contents.flatMap(({ data, expiries }) => [data, expiries])];
  const renew = (): void => {
    view?.transaction.done();
    env.resetReadTxn();
    view = { transaction: facts.useReadTransaction() };
  };
  return {
    contents,
    facts,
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
        return facts.transactionSync(change, (NO_SYNC_FLUSH | ABORTABLE) as never);
      } catch (error) {
        throw asDiskError(error, dir);
      } finally {
        if (view) renew();
      }
    },
    freeze: () => {
      const transaction = facts.useReadTransaction();
      return {
        rows: (slot, query = {}) => contents[slot].rows(query, transaction),
        facts: { getBinary: (name) => read(facts, name, { transaction }) },
        release: () => transaction.done(),
      };
    },
    get use() {
      return useOf(tables);
    },
    get isFull() {
      return isNearlyFull(dir) && useOf(tables).reusableBytes < HARDLY_ANY_BYTES;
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

/** The same table for one walk, which gets each key and each checked stored value in the same buffer. */
function reusingBuffers(table: Table, damaged: (key: Uint8Array) => never): Table {
  const [keys, values] = [new ReusedBuffer(), new ReusedBuffer()];
  let key: Buffer = NOTHING;
  const readKey: typeof keyEncoder.readKey = (source, start, end) => {
    key = keys.copyOf(source, start + 1, end);
    return key;
  };
  // lmdb reads a row's key first. With `decoderCopies`, it passes its own buffer, of which `length` bytes are the row.
  const decode = (row: Uint8Array, length: number): Buffer => {
    const end = length - SEAL_BYTES;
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
  ...(query.isReverse ? downwards(query) : upwards(query)),
  ...(query.limit !== undefined && { limit: query.limit }),
  ...(transaction && { transaction }),
});

const NOTHING = Buffer.alloc(0);
const FIRST_KEY = NOTHING;
/** Sorts after every key, even the longest. */
const BEHIND_ALL = Buffer.alloc(MAX_KEY_BYTES + 1, 0xff);

const upwards = ({ start, afterStart = false, end, includeEnd = true }: RangeQuery): RangeOptions => ({
  start: start ?? FIRST_KEY,
  exclusiveStart: afterStart,
  ...(end && { end, inclusiveEnd: includeEnd }),
});

/** In a reverse walk, LMDB's `start` is the upper end. */
const downwards = ({ start, afterStart = false, end, includeEnd = true }: RangeQuery): RangeOptions => ({
  reverse: true,
  start: end ?? BEHIND_ALL,
  exclusiveStart: !includeEnd,
  end: start ?? FIRST_KEY,
  inclusiveEnd: !afterStart,
});
