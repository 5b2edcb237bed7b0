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
  const rows = open<Bytes, string>({
    path: dir,
    encoding: "binary",
    noSync: isTemporary,
    readOnly: isReadOnly,
    ...WRITE_BEHIND_OPTIONS,
  });
  return new LmdbRecords(rows, new WriteBehind(rows, { queue, dir, isTemporary }), queue);
}

class LmdbRecords implements StoredRecords {
  readonly #rows: RootDatabase<Bytes, string>;
  readonly #behind: WriteBehind;
  readonly #queue: WriteQueue;

  constructor(rows: RootDatabase<Bytes, string>, behind: WriteBehind, queue: WriteQueue) {
    this.#rows = rows;
    this.#behind = behind;
    this.#queue = queue;
  }

  get(name: string): Bytes | undefined {
    const changed = this.#behind.find(this.#rows, name);
    const found = changed ? changed.value : this.#rows.get(name);
    return found && Uint8Array.from(found);
  }

  *list(prefix: string, { after, isReversed = false, limit }: ListOptions = {}): Iterable<NamedValue> {
    const [low, high] = [prefix, prefix + END];
    const start = after ?? (isReversed ? high : low);
    const end = isReversed ? low : high;
    const stored = this.#rows.getRange({ start, end, reverse: isReversed });
    const isInRange = (name: string) => (isReversed ? name <= start && name > end : name >= start && name < end);
    let left = limit ?? Number.POSITIVE_INFINITY;
    for (const { key, value } of this.#behind.range(this.#rows, stored, isInRange, isReversed)) {
      if (left <= 0) return;
      // LMDB's range includes `after` itself, so skip it.
      if (key === after) continue;
      left--;
      yield [key, Uint8Array.from(value)];
    }
  }

  write(changes: readonly RecordChange[]): void {
    this.#behind.transact(() => this.#put(changes));
  }

  replace(values: Iterable<NamedValue>): void {
    this.#behind.transact(() => {
      this.#behind.clear(this.#rows);
      this.#put(values);
    });
  }

  refresh(): void {
    this.#rows.resetReadTxn();
  }

  copy(): Iterable<NamedValue> {
    this.refresh();
    const transaction = this.#rows.useReadTransaction();
    const rows = this.#behind.range(this.#rows, this.#rows.getRange({ transaction }), () => true);
    return (function* (): Generator<NamedValue> {
      try {
        for (const { key, value } of rows) yield [key, Uint8Array.from(value)];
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
    await this.#rows.close();
  }

  #put(changes: Iterable<RecordChange>): void {
    for (const [name, value] of changes) {
      // LMDB would refuse it only on the way to the disk, and then take no further write.
      if (name.length === 0 || name.length > MAX_NAME_LENGTH)
        throw new MojaveError("invalid", `A record's name must have 1 to ${MAX_NAME_LENGTH} characters.`);
      this.#behind.put(this.#rows, name, value && Buffer.from(value));
    }
  }
}
