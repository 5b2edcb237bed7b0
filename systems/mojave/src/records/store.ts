/** Stores the sequencers' key-value records (`records.ts`) in LMDB. */

import type { Pace } from "@coracle/base/integrity";
import { watchOtherProcesses } from "@coracle/base/lmdb";
import { type Bytes, openLmdb, WRITE_BEHIND_OPTIONS, WriteBehind, WriteQueue, withChecksum } from "@coracle/evm";
import { open } from "lmdb";
import { MojaveError } from "../errors.ts";
import { FORMAT_KEY, FORMAT_ROW, RecordsFile, type Table } from "./file.ts";
import type { ListOptions, NamedValue, NameRange, RecordChange, RecordStore } from "./records.ts";

/** Sorts after every character that a name can contain. */
const END = "\uffff";
const MAX_NAME_LENGTH = 600;
const MAX_ABSENT = 1024;
/** Sorts after `FORMAT_KEY`, and before every name. */
const BEGIN = "!";

export interface RecordOptions {
  /** Whether the data may be lost when the machine stops. Then nothing waits for the disk. */
  readonly isTemporary?: boolean;
  /** Set this if another process writes the records. */
  readonly isReadOnly?: boolean;
  /** The chain's queue, so that records never reach the disk before the blocks that they follow. */
  readonly queue?: WriteQueue;
}

export interface StoredRecords extends RecordStore {
  /** Makes everything visible that another thread has written so far. */
  refresh(): void;
  /** Checks all pages and rows while writes go on. Rejects with DamageError. */
  scrub(pace: Pace): Promise<void>;
}

/** Stores the records in this folder and creates it if necessary. Writes reach the disk on another thread. */
export function openRecords(
  dir: string,
  { isTemporary = false, isReadOnly = false, queue = new WriteQueue() }: RecordOptions = {},
): StoredRecords {
  const db = openLmdb(dir, isReadOnly ? "reader" : "writer", () =>
    open<Buffer, Bytes>({
      path: dir,
      encoding: "binary",
      keyEncoding: "binary",
      noSync: isTemporary,
      readOnly: isReadOnly,
      ...WRITE_BEHIND_OPTIONS,
    }),
  );
  try {
    const file = new RecordsFile(db, dir, isReadOnly);
    return new LmdbRecords(db, file, new WriteBehind(db, { queue, dir, isTemporary }), queue, isReadOnly);
  } catch (error) {
    void db.close();
    throw error;
  }
}

class LmdbRecords implements StoredRecords {
  readonly #db: Table;
  readonly #file: RecordsFile;
  readonly #writeBehind: WriteBehind;
  readonly #queue: WriteQueue;
  readonly #stopWatching: (() => void) | undefined;
  /** Names without a record. Proving that costs two more searches, and some are asked for with every transaction. */
  readonly #absent: Set<string> | undefined;

  constructor(db: Table, file: RecordsFile, writeBehind: WriteBehind, queue: WriteQueue, isReadOnly: boolean) {
    this.#db = db;
    this.#file = file;
    this.#writeBehind = writeBehind;
    this.#queue = queue;
    this.#stopWatching = isReadOnly ? undefined : watchOtherProcesses(db);
    this.#absent = isReadOnly ? undefined : new Set();
  }

  get(name: string): Bytes | undefined {
    if (this.#absent?.has(name)) return undefined;
    const key = Buffer.from(name);
    const changed = this.#writeBehind.find(this.#db, key);
    const row = changed ? changed.value : this.#file.get(key);
    if (row) return this.#file.contentOf(row);
    if (this.#absent?.size === MAX_ABSENT) this.#absent.clear();
    this.#absent?.add(name);
    return undefined;
  }

  *list(prefix: string, { after, isReversed = false, limit }: ListOptions = {}): Iterable<NamedValue> {
    const [low, high] = [prefix || BEGIN, prefix + END];
    const start = Buffer.from(after ?? (isReversed ? high : low));
    const end = Buffer.from(isReversed ? low : high);
    const sign = isReversed ? -1 : 1;
    const isBeforeEnd = (key: Bytes) => sign * end.compare(key) > 0;
    const isInRange = (key: Bytes) => sign * start.compare(key) <= 0 && isBeforeEnd(key);
    let left = limit ?? Number.POSITIVE_INFINITY;
    for (const row of this.#writeBehind.range(this.#db, this.#file.from(start, isReversed), isInRange, isReversed)) {
      if (left <= 0 || !isBeforeEnd(row.key)) return;
      // LMDB's range includes `after` itself, so skip it.
      if (after !== undefined && start.equals(row.key)) continue;
      left--;
      yield this.#file.recordOf(row);
    }
  }

  write(changes: readonly RecordChange[]): void {
    this.#writeBehind.transact(() => this.#put(changes));
  }

  replace(values: Iterable<NamedValue>): void {
    this.#writeBehind.transact(() => {
      this.#writeBehind.clear(this.#db);
      this.#writeBehind.put(this.#db, FORMAT_KEY, FORMAT_ROW);
      this.#put(values);
    });
  }

  refresh(): void {
    this.#db.resetReadTxn();
  }

  copy(without?: NameRange): Iterable<NamedValue> {
    this.refresh();
    const transaction = this.#db.useReadTransaction();
    const file = this.#file;
    const [first, last] = without ? [Buffer.from(without.first), Buffer.from(without.last)] : [];
    const isLeftOut = (key: Bytes) => first && last && first.compare(key) <= 0 && last.compare(key) >= 0;
    function* stored() {
      for (const row of file.from(Buffer.from(BEGIN), false, transaction)) {
        if (first && first.compare(row.key) <= 0) break;
        yield row;
      }
      if (last) for (const row of file.from(last, false, transaction)) if (!isLeftOut(row.key)) yield row;
    }
    const rows = this.#writeBehind.range(this.#db, stored(), (key) => !FORMAT_KEY.equals(key) && !isLeftOut(key));
    const records = (function* (): Generator<NamedValue> {
      try {
        yield ["", new Uint8Array()];
        for (const row of rows) yield file.recordOf(row);
      } finally {
        transaction.done();
      }
    })();
    // Takes the empty record. A generator that is closed before it has begun would skip its `finally`.
    records.next();
    return records;
  }

  scrub(pace: Pace): Promise<void> {
    return this.#file.scrub(pace);
  }

  flush(): Promise<void> {
    return this.#queue.flush();
  }

  async close(): Promise<void> {
    await this.#queue.settled();
    this.#stopWatching?.();
    await this.#db.close();
  }

  #put(changes: Iterable<RecordChange>): void {
    for (const [name, value] of changes) {
      // LMDB would refuse it only on the way to the disk, and then take no further write.
      if (name.length === 0 || name.length > MAX_NAME_LENGTH)
        throw new MojaveError("invalid", `A record's name must have 1 to ${MAX_NAME_LENGTH} characters.`);
      const key = Buffer.from(name);
      this.#absent?.delete(name);
      this.#writeBehind.put(this.#db, key, value && withChecksum(key, value));
    }
  }
}
