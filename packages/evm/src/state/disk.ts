/**
 * Stores the state in an LMDB file with three tables: the newest state's key-value rows, the undo data of earlier
 * blocks (versions.ts), and an archive node's index of that data (archive.ts). Transactions are atomic even if the
 * process is killed; `flush` waits until they are on the disk. Threads and processes that only read see complete
 * blocks, because each keeps one read transaction for a whole turn of the event loop.
 */
import { watchOtherProcesses } from "@coracle/base/lmdb";
import { open } from "lmdb";
import { areEqual, EMPTY } from "../bytes/bytes.ts";
import { EvmError } from "../errors.ts";
import { CheckedFile } from "../lmdb/file.ts";
import { openLmdb } from "../lmdb/open.ts";
import { CheckedTable, type RawTable, type ReadView } from "../lmdb/table.ts";
import { WRITE_BEHIND_OPTIONS, WriteBehind } from "../lmdb/write-behind.ts";
import type { WriteQueue } from "../lmdb/write-queue.ts";
import type { Bytes } from "../types.ts";
import type { Archive } from "./archive.ts";
import { isInTrie } from "./consistency.ts";
import { MAX_KEY_BYTES, readRowKey, rowKeyBytes, writeRowKey } from "./keys.ts";
import { RowCache } from "./row-cache.ts";
import { isPermanent, type RowKey } from "./rows.ts";
import { bucketOf, findRow, packRows, type UndoRow, unpackRows } from "./undo-data.ts";
import { decodeArchive, decodeVersions, encodeVersions } from "./version-codec.ts";
import type { RowStorage, RowWriter, Version } from "./versions.ts";

interface View extends ReadView {
  versionsRow?: VersionsRow;
}
/** The row that lists the retained versions (see versions.ts). */
interface VersionsRow {
  readonly encoded: Bytes;
  readonly versions: readonly Version[];
  readonly archive?: Archive | undefined;
}

/** LMDB's flag that lets other threads see a commit while this one still waits for the disk. */
const NO_SYNC_FLUSH = 0x10000;
/** LMDB's flag that rolls back a failed transaction. */
const ABORTABLE = 1;

const SHARED_OPTIONS = { encoding: "binary", cache: false } as const;
/** To clear a table in the background, lmdb passes an empty buffer as the key. */
const writeKey: typeof writeRowKey = (key, target, start) =>
  key.length === 0 ? start : writeRowKey(key, target, start);
const ROWS = { ...SHARED_OPTIONS, keyEncoder: { writeKey, readKey: readRowKey } } as const;
export const STATE_TABLES = ["rows", "history", "index"];
/** The keys of the state itself are between these. */
const FIRST_STATE_KEY: RowKey = "a";
const STATE_KEYS_END: RowKey = "u";
const VERSIONS_KEY: RowKey = "w";
/** The number of rows in each of `RowCache`'s two generations. The cache takes about 10 MB. */
const CACHED_ROWS = 1 << 14;
const MAX_ABSENT_BUCKETS = 1 << 17;

export interface DiskOptions {
  readonly dir: string;
  /** Enforced here and not by LMDB, where all threads of a process share the flags of the first to open the file. */
  readonly readOnly: boolean;
  readonly isTemporary?: boolean;
  readonly isFrozen?: boolean;
  readonly manualRefresh?: boolean;
  readonly queue?: WriteQueue | undefined;
}

export interface DiskStorage extends RowStorage {
  readonly file: CheckedFile;
  /** For walks over all rows, which would push those out of the cache that blocks need. */
  getUncached(key: RowKey): Bytes | undefined;
  /** Keys of the state's rows in the file, in order; "" is before the first. Those that wait in a queue are left out. */
  keysFrom(start: RowKey, limit: number): RowKey[];
  undoData(sequence: number): readonly UndoRow[];
}

export function openDisk({
  dir,
  readOnly,
  isTemporary = false,
  isFrozen,
  manualRefresh,
  queue,
}: DiskOptions): DiskStorage {
  const env = openLmdb(dir, readOnly ? "reader" : "writer", () =>
    open<Bytes, RowKey>({
      ...SHARED_OPTIONS,
      ...WRITE_BEHIND_OPTIONS,
      path: dir,
      noSubdir: false,
      maxDbs: 4,
      maxReaders: 256,
      noSync: isTemporary,
    }),
  );
  const file = CheckedFile.of(env, { dir, tables: STATE_TABLES, isReadOnly: readOnly });
  const rows = new CheckedTable(file, "rows", env.openDB({ ...ROWS, name: "rows" }) as RawTable<RowKey>, rowKeyBytes);
  const stopWatching = readOnly ? undefined : watchOtherProcesses(env);
  const undoTable = file.table<Buffer>("history");
  const index = file.table<Buffer>("index");
  /** Buckets of undo data that were found to be absent. A read of an old state passes many of them. */
  const absentBuckets = new Set<number>();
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
  // Inside a write, pass no read transaction: a cursor would use it and miss the new entries.
  const readView = () => (openBatches > 0 && !writeBehind ? undefined : currentView());
  const read = <Key extends string | Buffer>(table: CheckedTable<Key>, key: Key, checksAbsence: boolean) => {
    const changed = writeBehind?.find(table, key);
    if (changed) return changed.value;
    const row = checksAbsence ? table.get(key, readView()) : table.find(key, readView());
    return row && new Uint8Array(row.buffer, row.byteOffset, row.length);
  };
  // `viewOf` checks the absence of the tries' rows.
  const readRow = (key: RowKey): Bytes | undefined => read(rows, key, !isInTrie(key));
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
    view.versionsRow ??= decodeVersionsRow(readRow(VERSIONS_KEY) ?? EMPTY);
    return view.versionsRow;
  };

  const nextIndexed = (key: RowKey, from: number): number | undefined => {
    const range = { start: indexKey(key, from), end: indexKey(key, MAX_SEQUENCE) };
    const isInRange = (other: Buffer) => other.compare(range.start) >= 0 && other.compare(range.end) < 0;
    const stored = index.range(range.start, isInRange, readView());
    const [next] = writeBehind?.range(index, stored, isInRange) ?? stored;
    return next?.key.readUIntBE(next.key.length - 6, 6); // The sequence number.
  };

  const write = <Key extends string | Buffer>(table: CheckedTable<Key>, key: Key, row: Bytes | undefined): void => {
    if (writeBehind) writeBehind.put(table, key, row);
    else table.write(key, row);
  };
  const clear = (table: typeof rows | typeof index): void =>
    writeBehind ? writeBehind.clear(table) : table.clearSync();
  const undoBucketsIn = (first: number, last: number) => {
    const isInRange = (key: Buffer) => key.readUIntBE(0, 6) >= first && key.readUIntBE(0, 6) <= last;
    const stored = undoTable.range(undoBucketKey(first, 0), isInRange, readView());
    return writeBehind?.range(undoTable, stored, isInRange) ?? stored;
  };
  const undoBuckets = (sequence: number) => Array.from(undoBucketsIn(sequence, sequence));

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
      for (const { key } of undoBuckets(sequence)) write(undoTable, key, undefined);
    },
    takeAllUndoData: (after) => {
      const oldest = new Map<RowKey, Bytes | undefined>();
      for (const { value } of undoBucketsIn(after + 1, MAX_SEQUENCE))
        for (const [key, row] of unpackRows(value)) if (!oldest.has(key)) oldest.set(key, row);
      clear(undoTable);
      return oldest;
    },
    setVersions: (versions, archive) => {
      // Saves decoding the row again. After a rollback the stored bytes differ, so this is not used then.
      cachedVersions = { encoded: encodeVersions(versions, archive), versions, archive };
      write(rows, VERSIONS_KEY, cachedVersions.encoded);
    },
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
      throw asDiskError(file.classify(error), dir);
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
    file,
    damaged: (problem) => file.damaged(problem),
    getUncached: readRow,
    keysFrom: (start, limit) => {
      const keys: RowKey[] = [];
      for (const { key } of rows.range(start || FIRST_STATE_KEY, (key) => key < STATE_KEYS_END, readView()))
        if (keys.push(key) === limit) break;
      return keys;
    },
    undoData: writer.getUndoData,
    nextIndexed,
    get,
    undoRow: (sequence, key) => {
      const id = sequence * 256 + bucketOf(key);
      const bucket = read(undoTable, undoBucketKey(sequence, bucketOf(key)), !absentBuckets.has(id));
      if (absentBuckets.size === MAX_ABSENT_BUCKETS) absentBuckets.clear();
      if (!bucket) absentBuckets.add(id);
      return bucket && findRow(bucket, key);
    },
    transact: (change) => batch(() => change(writer)),
    batch,
    refresh: releaseView,
    flush: async () => void (await (queue?.flush() ?? env.flushed)),
    close: async () => {
      await queue?.settled();
      releaseView();
      stopWatching?.();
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

/** Only LMDB's errors have numeric codes. All others come from the caller's function and stay as they are. */
function asDiskError(error: unknown, dir: string): unknown {
  if (!(error instanceof Error && "code" in error && typeof error.code === "number")) return error;
  const message = `${dir} took nothing of this write: ${error.message}. All before it is safe. Look at its disk, then commit again.`;
  return new EvmError("disk", message, { cause: error });
}
