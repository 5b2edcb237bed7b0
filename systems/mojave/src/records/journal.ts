/**
 * What a reader of blocks has found, in order, and how far it has read. The entries stay on the disk, so a reader's
 * memory does not follow the chain's length. A journal is only a cache. Without it, or if it was made with other
 * settings, the reader begins again and finds the same. The records have checksums, and each save is one write, so the
 * entries always belong to the position.
 *
 * @format mojave: The records `journal/` of nodes and signers
 * A cache of what a node or signer has found in blocks.
 * @since 0.2.0: older releases ignore them.
 * @since 0.3.0: `journal/milestones`, `journal/vault-state`, `journal/vault-books`, and `revision` in each journal.
 * Older releases fail on the chain's database before they open these records.
 */
import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { deserialize, serialize } from "node:v8";
import type { RecordChange, RecordStore } from "./records.ts";

export type JournalStore = Pick<RecordStore, "get" | "write"> & Partial<Pick<RecordStore, "flush">>;

interface Head<Position> {
  readonly identity: string;
  readonly count: number;
  readonly position: Position;
  /** Release 0.2.0 has none. */
  readonly revision?: string;
}

/** Raise it when a reader's entries change their shape, or a reader would find others in the same blocks. */
const FORMAT = 1;

export class Journal<Entry, Position> {
  /** As of the last save. Undefined if there is nothing to go on from. */
  position: Position | undefined;
  /** Changes whenever entries are removed. While it is the same, a result computed from the first entries holds. */
  revision: string = randomUUID();
  readonly #store: JournalStore | undefined;
  readonly #name: string;
  readonly #identity: string;
  /** How many entries the store has, and how many of those still count. `#unsaved` follow the latter. */
  #storedCount = 0;
  #keptCount = 0;
  readonly #unsaved: Entry[] = [];

  /** `settings` are all that the entries depend on, besides the blocks. Without a store, they stay in memory. */
  constructor(store?: JournalStore, name = "", settings: readonly unknown[] = []) {
    this.#store = store;
    this.#name = `journal/${name}`;
    this.#identity = [FORMAT, ...settings].join(" ");
    const head = decode<Head<Position>>(store?.get(this.#name));
    this.#storedCount = head?.count ?? 0;
    if (head?.identity !== this.#identity) return;
    [this.#keptCount, this.position, this.revision] = [head.count, head.position, head.revision ?? this.revision];
  }

  get length(): number {
    return this.#keptCount + this.#unsaved.length;
  }

  get last(): Entry | undefined {
    return this.get(this.length - 1);
  }

  /** Undefined outside of 0 to `length - 1`. */
  get(index: number): Entry | undefined {
    if (index < 0 || index >= this.#keptCount) return this.#unsaved[index - this.#keptCount];
    const entry = decode<Entry>(this.#store?.get(this.#nameOf(index)));
    assert(
      entry !== undefined,
      `The record ${this.#nameOf(index)} is unreadable. Empty this folder: it is only a cache.`,
    );
    return entry;
  }

  /** The number of entries for which `holds` is true. They must come before all others. */
  countWhile(holds: (entry: Entry) => boolean): number {
    let [low, high] = [0, this.length];
    // Most questions are about the present.
    if (high === 0 || holds(this.last as Entry)) return high;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (holds(this.get(middle) as Entry)) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  /** The entry must not change afterwards. */
  push(entry: Entry): void {
    this.#unsaved.push(entry);
  }

  /** Keeps only the first `count` entries. */
  truncate(count: number): void {
    if (count >= this.length) return;
    this.#unsaved.length = Math.max(0, count - this.#keptCount);
    this.#keptCount = Math.min(count, this.#keptCount);
    this.revision = randomUUID();
  }

  /** Writes what has changed. */
  save(position: Position): void {
    this.position = position;
    if (!this.#store) return;
    const { length: count, revision } = this;
    const head: Head<Position> = { identity: this.#identity, count, position, revision };
    const changes: RecordChange[] = [[this.#name, serialize(head)]];
    for (let index = this.#keptCount; index < Math.max(count, this.#storedCount); index++)
      changes.push([this.#nameOf(index), index < count ? serialize(this.get(index)) : undefined]);
    this.#store.write(changes);
    [this.#storedCount, this.#keptCount, this.#unsaved.length] = [count, count, 0];
  }

  /** Resolves once all that was saved is on disk. */
  async flush(): Promise<void> {
    await this.#store?.flush?.();
  }

  /** Stores a result of the first entries, which saves going through them at the next start. Call `save` first. */
  saveSummary(name: string, summary: unknown): void {
    this.#store?.write([[`${this.#name}-${name}`, serialize({ revision: this.revision, summary })]]);
  }

  /** Undefined if there is none, or if entries were removed since. */
  summary<Summary>(name: string): Summary | undefined {
    const saved = decode<{ revision: string; summary: Summary }>(this.#store?.get(`${this.#name}-${name}`));
    return saved?.revision === this.revision ? saved.summary : undefined;
  }

  #nameOf(index: number): string {
    return `${this.#name}/${String(index).padStart(15, "0")}`;
  }
}

/** Undefined also for what a later version of Node has written. */
function decode<Value>(bytes: Uint8Array | undefined): Value | undefined {
  try {
    return bytes && deserialize(Uint8Array.from(bytes));
  } catch {
    return undefined;
  }
}
