/** Stores the sequencers' key-value records (`records.ts`) in LMDB. */
import { type Bytes, WRITE_BEHIND_OPTIONS, WriteBehind, WriteQueue } from "@coracle/evm";
import { open, type RootDatabase } from "lmdb";
import { MojaveError } from "../errors.ts";
import type { ListOptions, NamedValue, RecordChange, RecordStore } from "./records.ts";

/** Sorts after every character that a name can contain. */
const END = "\uffff";
const MAX_NAME_LENGTH = 600;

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
}

/** Stores the records in this folder and creates it if necessary. Writes reach the disk on another thread. */
export function openRecords(
  dir: string,
  { isTemporary = false, isReadOnly = false, queue = new WriteQueue() }: RecordOptions = {},
): StoredRecords {
  const db = open<Bytes, string>({
    path: dir,
    encoding: "binary",
    noSync: isTemporary,
    readOnly: isReadOnly,
    ...WRITE_BEHIND_OPTIONS,
  });
  return new LmdbRecords(db, new WriteBehind(db, { queue, dir, isTemporary }), queue);
}

class LmdbRecords implements StoredRecords {
  readonly #db: RootDatabase<Bytes, string>;
  readonly #writeBehind: WriteBehind;
  readonly #queue: WriteQueue;

  constructor(db: RootDatabase<Bytes, string>, writeBehind: WriteBehind, queue: WriteQueue) {
    this.#db = db;
    this.#writeBehind = writeBehind;
    this.#queue = queue;
  }

  get(name: string): Bytes | undefined {
    const changed = this.#writeBehind.find(this.#db, name);
    const found = changed ? changed.value : this.#db.get(name);
    return found && Uint8Array.from(found);
  }

  *list(prefix: string, { after, isReversed = false, limit }: ListOptions = {}): Iterable<NamedValue> {
    const [low, high] = [prefix, prefix + END];
    const start = after ?? (isReversed ? high : low);
    const end = isReversed ? low : high;
    const stored = this.#db.getRange({ start, end, reverse: isReversed });
    const isInRange = (name: string) => (isReversed ? name <= start && name > end : name >= start && name < end);
    let left = limit ?? Number.POSITIVE_INFINITY;
    for (const { key, value } of this.#writeBehind.range(this.#db, stored, isInRange, isReversed)) {
      if (left <= 0) return;
      // LMDB's range includes `after` itself, so skip it.
      if (key === after) continue;
      left--;
      yield [key, Uint8Array.from(value)];
    }
  }

  write(changes: readonly RecordChange[]): void {
    this.#writeBehind.transact(() => this.#put(changes));
  }

  replace(values: Iterable<NamedValue>): void {
    this.#writeBehind.transact(() => {
      this.#writeBehind.clear(this.#db);
      this.#put(values);
    });
  }

  refresh(): void {
    this.#db.resetReadTxn();
  }

  copy(): Iterable<NamedValue> {
    this.refresh();
    const transaction = this.#db.useReadTransaction();
    const entries = this.#writeBehind.range(this.#db, this.#db.getRange({ transaction }), () => true);
    return (function* (): Generator<NamedValue> {
      try {
        for (const { key, value } of entries) yield [key, Uint8Array.from(value)];
      } finally {
        transaction.done();
      }
    })();
  }

  flush(): Promise<void> {
    return this.#queue.flush();
  }

  async close(): Promise<void> {
    await this.#queue.settled();
    await this.#db.close();
  }

  #put(changes: Iterable<RecordChange>): void {
    for (const [name, value] of changes) {
      // LMDB would refuse it only on the way to the disk, and then take no further write.
      if (name.length === 0 || name.length > MAX_NAME_LENGTH)
        throw new MojaveError("invalid", `A record's name must have 1 to ${MAX_NAME_LENGTH} characters.`);
      this.#writeBehind.put(this.#db, name, value && Buffer.from(value));
    }
  }
}
