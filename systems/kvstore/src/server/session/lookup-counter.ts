/** Wraps the keyspace to count lookups for INFO's `keyspace_hits` and `keyspace_misses`. */
import type { RangeQuery, ReadableKeyspace, ReadablePartsTable, Row, SplitCause } from "../../store/keyspace.ts";
import type { Store } from "../../store/store.ts";
import type { Access } from "../eviction/access-tracker.ts";
import type { Eviction } from "./eviction.ts";

export class LookupCounter implements ReadableKeyspace {
  hits = 0;
  misses = 0;
  readonly #store: Pick<Store, "reader">;
  readonly #eviction: Pick<Eviction, "accessOf">;
  #space: ReadableKeyspace;
  #database = 0;
  /** The last key looked up. Some commands look up the same key several times, which counts once. */
  #last: Uint8Array | undefined;

  constructor(store: Pick<Store, "reader">, eviction: Pick<Eviction, "accessOf">) {
    this.#eviction = eviction;
    this.#store = store;
    this.#space = store.reader();
  }

  /** Like the store's `reader`; valid until the next call or await. */
  reader(database: number): ReadableKeyspace {
    this.#space = this.#store.reader().database(database);
    this.#database = database;
    return this;
  }

  /** Counts the lookups of `read` in another keyspace, such as a dry run's. */
  countIn<T>(space: ReadableKeyspace, read: (counted: ReadableKeyspace) => T): T {
    const before = this.#space;
    this.#space = space;
    try {
      return read(this);
    } finally {
      this.#space = before;
    }
  }

  /** When and how often the key was used; undefined if that is not tracked. */
  accessOf(key: Uint8Array): Access | undefined {
    return this.#eviction.accessOf(this.#database, key);
  }

  reset(): void {
    this.hits = 0;
    this.misses = 0;
  }

  /** For lookups that the client has not asked for. */
  get uncounted(): ReadableKeyspace {
    return this.#space;
  }

  get timeMs(): number {
    return this.#space.timeMs;
  }

  get now(): number {
    return this.#space.now;
  }

  get size(): number {
    return this.#space.size;
  }

  get parts(): ReadablePartsTable {
    return this.#space.parts;
  }

  get(key: Uint8Array): Buffer | undefined {
    const stored = this.#space.get(key);
    if (key === this.#last) return stored;
    this.#last = key;
    if (stored) this.hits++;
    else this.misses++;
    return stored;
  }

  suggestSplit(key: Uint8Array, sizeBytes: number, cause: SplitCause): void {
    this.#space.suggestSplit?.(key, sizeBytes, cause);
  }

  range(query: RangeQuery): Iterable<Row> {
    return this.#space.range(query);
  }
}
