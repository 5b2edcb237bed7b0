/**
 * The old part of the active branch, which is on disk only: its headers by height, and their heights by hash.
 *
 * Entries are compared with `===`, and pruning changes their flags, so there must never be two for one header. The
 * cache therefore holds weak references: an entry stays while anybody has it, and goes with the next full garbage
 * collection. Don't read millions without yielding: V8 keeps them all until the current task ends.
 */
import { hashFromKey, hashKey } from "../../primitives/hash.ts";
import { Entry } from "../tree/entry.ts";
import type { ArchivedHeaders } from "../tree/tree.ts";
import type { Database, Operation } from "./database.ts";
import { archivedKey, headerKey, heightKey, META_KEYS, uint32 } from "./keys.ts";
import { decodeArchivedHeader, decodeHeaderRecord, encodeArchivedHeader } from "./records.ts";

export class HeaderArchive implements ArchivedHeaders {
  readonly #database: Database;
  readonly #cache = new Map<number, WeakRef<Entry>>();
  readonly #collected = new FinalizationRegistry<number>((height) => {
    if (!this.#cache.get(height)?.deref()) this.#cache.delete(height);
  });
  #count: number;

  /** `count` is what `archivedCountRow` has stored, or less. */
  constructor(database: Database, count: number) {
    this.#database = database;
    this.#count = count;
  }

  get count(): number {
    return this.#count;
  }

  at(height: number): Entry | undefined {
    if (height < 0 || height >= this.#count) return undefined;
    return this.#cache.get(height)?.deref() ?? this.#remember(this.#read(height));
  }

  get(key: string): Entry | undefined {
    const stored = this.#count > 0 ? this.#database.getSync(heightKey(hashFromKey(key))) : undefined;
    const entry = stored && this.at(stored.readUInt32BE());
    // A reorg leaves the rows of the old branch behind.
    return entry?.key === key ? entry : undefined;
  }

  push(entry: Entry): void {
    entry.archive(this);
    this.#remember(entry);
    this.#count++;
  }

  truncate(count: number): void {
    while (this.#count > count) this.#cache.delete(--this.#count);
  }

  #remember(entry: Entry): Entry {
    this.#cache.set(entry.height, new WeakRef(entry));
    this.#collected.register(entry, entry.height);
    return entry;
  }

  #read(height: number): Entry {
    const required = (key: Buffer): Buffer => {
      const bytes = this.#database.getSync(key);
      if (!bytes) throw this.#database.reportDamage(`the header at height ${height} is missing`);
      return bytes;
    };
    const { hash, work, maxTime, chainTransactionCount } = decodeArchivedHeader(required(archivedKey(height)));
    const { header, hasBlock, transactionCount } = decodeHeaderRecord(required(headerKey(height, hash)));
    const entry = new Entry(header, undefined, { key: hashKey(hash), height, work, maxTime });
    // Its child on the active branch counts too. Children on other branches keep the entry in memory.
    Object.assign(entry, { hasBlock, transactionCount, chainTransactionCount, childCount: 1, arrival: 0 });
    entry.archive(this);
    return entry;
  }
}

export const archivedRows = (entry: Entry): Operation[] => [
  { type: "put", key: archivedKey(entry.height), value: encodeArchivedHeader(entry) },
  { type: "put", key: heightKey(entry.hash), value: uint32(entry.height) },
];

/** Says how many heights are archived. Rows of later heights mean nothing. */
export const archivedCountRow = (count: number): Operation => ({
  type: "put",
  key: META_KEYS.archived,
  value: uint32(count),
});

export const storedArchivedCount = async (database: Database): Promise<number> =>
  (await database.get(META_KEYS.archived))?.readUInt32BE() ?? 0;
