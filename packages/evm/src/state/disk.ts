/**
 * Stores the state in an LMDB file with three tables: the newest state's key-value rows, the undo data of earlier
 * blocks (versions.ts), and an archive node's index of that data (archive.ts). Transactions are atomic even if the
 * process is killed; `flush` waits until they are on the disk. Threads and processes that only read see complete
 * blocks, because each keeps one read transaction for a whole turn of the event loop.
 */
import { type Database, open, type RootDatabase } from "lmdb";
import { areEqual, EMPTY } from "../bytes/bytes.ts";
import { scratchCopy } from "../bytes/scratch-copy.ts";
import { EvmError } from "../errors.ts";
import { WRITE_BEHIND_OPTIONS, WriteBehind } from "../lmdb/write-behind.ts";
import type { WriteQueue } from "../lmdb/write-queue.ts";
import type { Bytes } from "../types.ts";
import type { Archive } from "./archive.ts";
import { MAX_KEY_BYTES, readRowKey, writeRowKey } from "./keys.ts";
import { RowCache } from "./row-cache.ts";
import { isPermanent, type RowKey } from "./rows.ts";
import { bucketOf, findRow, packRows, unpackRows } from "./undo-data.ts";
import { decodeArchive, decodeVersions, encodeVersions } from "./version-codec.ts";
import type { RowStorage, RowWriter, Version } from "./versions.ts";

type ReadTransaction = ReturnType<RootDatabase["useReadTransaction"]>;
type Table = Database<Bytes, string | Buffer>;
/** A read transaction: a consistent snapshot of the file. */
interface View {
  readonly transaction: ReadTransaction;
  versionsRow?: VersionsRow;
}
/** The row that lists the retained versions (see versions.ts). */
interface VersionsRow {
  readonly encoded: Bytes;
  readonly versions: readonly Version[];
  readonly archive?: Archive | undefined;
}
/** The real signature of `getBinary`; lmdb's types lack the last parameter. */
type GetBinary = (this: Table, key: string | Buffer, view?: View) => Buffer | undefined;

/** LMDB's flag that lets other threads see a commit while this one still waits for the disk. */
const NO_SYNC_FLUSH = 0x10000;
/** LMDB's flag that rolls back a failed transaction. */
const ABORTABLE = 1;

const SHARED_OPTIONS = { encoding: "binary", cache: false } as const;
/** To clear a table in the background, lmdb passes an empty buffer as the key. */
const writeKey: typeof writeRowKey = (key, target, start) =>
  key.length === 0 ? start : writeRowKey(key, target, start);
const ROWS = { ...SHARED_OPTIONS, keyEncoder: { writeKey, readKey: readRowKey } } as const;
const BINARY_KEYS = { ...SHARED_OPTIONS, keyEncoding: "binary" } as const;
const VERSIONS_KEY: RowKey = "w";
/** The number of rows in each of `RowCache`'s two generations. The cache takes about 10 MB. */
const CACHED_ROWS = 1 << 14;

export interface DiskOptions {
  readonly dir: string;
  /** Enforced here and not by LMDB, where all threads of a process share the flags of the first to open the file. */
  readonly readOnly: boolean;
  readonly isTemporary: boolean;
  readonly isFrozen: boolean;
  readonly manualRefresh: boolean;
  readonly queue: WriteQueue | undefined;
}

export function openDisk({ dir, readOnly, isTemporary, isFrozen, manualRefresh, queue }: DiskOptions): RowStorage {
  const env = open<Bytes, RowKey>({
    ...ROWS,
    ...WRITE_BEHIND_OPTIONS,
    path: dir,
    noSubdir: false,
    maxDbs: 4,
    maxReaders: 256,
    noSync: isTemporary,
  });
  const rows = env.openDB<Bytes, RowKey>({ ...ROWS, name: "rows" });
  const undoTable = env.openDB<Bytes, Buffer>({ ...BINARY_KEYS, name: "history" });
  const index = env.openDB<Bytes, Buffer>({ ...BINARY_KEYS, name: "index" });
  const cache = new RowCache(CACHED_ROWS);
  let view: View | undefined;
  let cachedVersions: VersionsRow = { encoded: EMPTY, versions: [] };
  let openBatches = 0;

  const releaseView = (): void => {
    view?.transaction.done();
    view = undefined;
  };
  const writeBehind = queue && new WriteBehind(env, { queue, dir, isTemporary, onWritten: releaseView });
  const currentView = (): View => {
    if (!view) {
      env.resetReadTxn();
      view = { transaction: env.useReadTransaction() };
      if (!isFrozen && !manualRefresh) setImmediate(releaseView);
    }
    return view;
  };
  const read = (table: Table, key: string | Buffer): Bytes | undefined => {
    const changed = writeBehind?.find(table, key);
    if (changed) return changed.value;
    const row = (table.getBinary as unknown as GetBinary).call(table, key, currentView());
    return row && new Uint8Array(row.buffer, row.byteOffset, row.length);
  };
  const readRow = (key: RowKey) => read(rows, key);
  // Don't cache code here: it is large, and the machine keeps the code that it runs.
  const get = (key: RowKey) => (isPermanent(key) ? readRow(key) : cache.get(key, readRow));

  const decodeVersionsRow = (encoded: Bytes): VersionsRow => {
    if (areEqual(encoded, cachedVersions.encoded)) return cachedVersions;
    // Another thread or process has written.
    if (readOnly) cache.clear();
    cachedVersions = { encoded, versions: decodeVersions(encoded), archive: decodeArchive(encoded) };
    return cachedVersions;
  };
  const versionsRow = (): VersionsRow => {
    const view = currentView();
    view.versionsRow ??= decodeVersionsRow(read(rows, VERSIONS_KEY) ?? EMPTY);
    return view.versionsRow;
  };

  const nextIndexed = (key: RowKey, from: number): number | undefined => {
    const range = { start: indexKey(key, from), end: indexKey(key, MAX_SEQUENCE) };
    // Inside a write, pass no read transaction: unlike `getBinary`, `getRange` would use it and miss the new entries.
    const isWriting = openBatches > 0 && !writeBehind;
    const stored = index.getRange(isWriting ? range : { ...range, transaction: currentView().transaction });
    const isInRange = (other: Buffer) => other.compare(range.start) >= 0 && other.compare(range.end) < 0;
    const [next] = writeBehind?.range(index, stored, isInRange) ?? stored;
    return next?.key.readUIntBE(next.key.length - 6, 6); // The sequence number.
  };

  const write = (table: Table, key: string | Buffer, row: Bytes | undefined): void => {
    if (writeBehind) writeBehind.put(table, key, row);
    else void (row ? table.putSync(key, scratchCopy(row)) : table.removeSync(key));
  };
  const clear = (table: Table): void => (writeBehind ? writeBehind.clear(table) : table.clearSync());
  const undoBuckets = (sequence: number) => {
    const stored = undoTable.getRange(undoBucketRange(sequence));
    return Array.from(writeBehind?.range(undoTable, stored, (key) => key.readUIntBE(0, 6) === sequence) ?? stored);
  };

  const writer: RowWriter = {
    get,
    put: (key, row) => {
      if (!isPermanent(key)) cache.set(key, row);
      write(rows, key, row);
    },
    putUndoData: (sequence, undoData) => {
      for (const [bucket, packed] of packRows(undoData)) write(undoTable, undoBucketKey(sequence, bucket), packed);
    },
    getUndoData: (sequence) => undoBuckets(sequence).flatMap(({ value }) => [...unpackRows(value)]),
    deleteUndoData: (sequence) => {
      const keys = writeBehind
        ? undoBuckets(sequence).map(({ key }) => key)
        : Array.from(undoTable.getKeys(undoBucketRange(sequence)));
      for (const key of keys) write(undoTable, key, undefined);
    },
    setVersions: (versions, archive) => write(rows, VERSIONS_KEY, encodeVersions(versions, archive)),
    setIndexed: (key, sequence, isIndexed) => write(index, indexKey(key, sequence), isIndexed ? EMPTY : undefined),
    clearIndex: () => clear(index),
    clear: () => {
      cache.clear();
      for (const table of [rows, undoTable, index]) clear(table);
    },
  };

  /** If this runs within another transaction, it becomes a part of that one but can still fail separately. */
  const batch = <T>(change: () => T): T => {
    if (readOnly)
      throw new EvmError("unsupported", `${dir} was opened for reading only. Commit where it is opened without.`);
    openBatches++;
    try {
      return writeBehind
        ? writeBehind.transact(change)
        : env.transactionSync(change, (NO_SYNC_FLUSH | ABORTABLE) as never);
    } catch (error) {
      // The cache may contain rows that were rolled back.
      cache.clear();
      throw asDiskError(error, dir);
    } finally {
      openBatches--;
      releaseView();
    }
  };

  return {
    get versions() {
      return versionsRow().versions;
    },
    get archive() {
      return versionsRow().archive;
    },
    nextIndexed,
    get,
    undoRow: (sequence, key) => {
      const bucket = read(undoTable, undoBucketKey(sequence, bucketOf(key)));
      return bucket && findRow(bucket, key);
    },
    transact: (change) => batch(() => change(writer)),
    batch,
    refresh: releaseView,
    flush: async () => void (await (queue?.flush() ?? env.flushed)),
    close: async () => {
      await queue?.settled();
      releaseView();
      await env.close();
    },
  };
}

/** 48 bits are enough for all sequence numbers. */
const MAX_SEQUENCE = 2 ** 48 - 1;

/** Key length, row key, sequence number. The length keeps a trie node apart from the longer keys below it. */
function indexKey(key: RowKey, sequence: number): Buffer {
  const bytes = Buffer.allocUnsafe(1 + MAX_KEY_BYTES + 6);
  const end = writeRowKey(key, bytes, 1);
  bytes[0] = end - 1;
  return bytes.subarray(0, bytes.writeUIntBE(sequence, end, 6));
}

function undoBucketKey(sequence: number, bucket: number): Buffer {
  const key = Buffer.allocUnsafe(7);
  key[key.writeUIntBE(sequence, 0, 6)] = bucket;
  return key;
}

const undoBucketRange = (sequence: number) => ({
  start: undoBucketKey(sequence, 0),
  end: undoBucketKey(sequence + 1, 0),
});

/** Only LMDB's errors have numeric codes. All others come from the caller's function and stay as they are. */
function asDiskError(error: unknown, dir: string): unknown {
  if (!(error instanceof Error && "code" in error && typeof error.code === "number")) return error;
  const message = `${dir} took nothing of this write: ${error.message}. All before it is safe. Look at its disk, then commit again.`;
  return new EvmError("disk", message, { cause: error });
}
