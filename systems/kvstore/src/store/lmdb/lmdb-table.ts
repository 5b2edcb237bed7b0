/** One LMDB table of rows, with its expiry index and a row cache. Change it only inside a transaction. */

import { memoryLimitBytes } from "@coracle/base/memory-limit";
import { EMPTY } from "../../buffers.ts";
import type { Span } from "../encoding/bytes.ts";
import { hashOf } from "../encoding/key-hash.ts";
import { firstExpiryIn } from "../encoding/value.ts";
import type { RangeQuery, Row } from "../keyspace.ts";
import type { ExpiringKey, LowerLayer, Presence } from "../memtable/layer.ts";
import type { Overlay } from "../memtable/overlay.ts";
import { chargeSteps } from "../meter.ts";
import { expiryRange, indexKey } from "./expiry-index.ts";
import type { LmdbFile, PerTable, TableIndex } from "./lmdb-file.ts";
import { countOf, type RowTable, type Table } from "./lmdb-rows.ts";
import type { FileUse } from "./pages.ts";
import { RowCache } from "./row-cache.ts";
import { cacheBytesFor } from "./row-cache-size.ts";
import { ScanCache } from "./scan-cache.ts";

/** The extra cost of a cache miss, for the work limit (meter.ts). */
const READ_STEPS = 2;
const CACHE_BYTES = cacheBytesFor(memoryLimitBytes());

export class LmdbTable implements LowerLayer {
  /** Told of each change to the rows or their index. Without a key, all rows were removed. */
  onChange: ((table: Table, key?: Uint8Array) => void) | undefined;
  readonly #lmdb: LmdbFile;
  readonly #tableIndex: TableIndex;
  #content: RowTable;
  /**
   * Invariant: every cached row, or absence of one, is as in LMDB, or hidden by a layer above. `get` fills the cache
   * only outside of transactions, so a failed transaction leaves no wrong rows in it. Rows that another thread has
   * written are added too.
   */
  readonly #cache = new RowCache(CACHE_BYTES);
  /** With the same invariant. */
  readonly #scans = new ScanCache((query) => this.#content.rows(query), CACHE_BYTES / 2);
  readonly #read = (key: Uint8Array): Uint8Array | undefined => {
    chargeSteps(READ_STEPS);
    return this.#content.get(key);
  };
  /** The size of the expiry index. While it is 0, a write need not read the row that it replaces. */
  #expiring: number;
  /** How many rows the table has, as of the last `renew`. */
  #size: number;
  #use: FileUse = { sizeBytes: 0, reusableBytes: 0 };

  constructor(lmdb: LmdbFile, tableIndex: TableIndex) {
    this.#lmdb = lmdb;
    this.#tableIndex = tableIndex;
    this.#content = lmdb.tables[tableIndex];
    this.#expiring = countOf(this.#content.expiries);
    this.#size = countOf(this.#content.data);
  }

  get size(): number {
    return this.#size;
  }

  /** How full the data file is, as of the last `renew`. */
  get use(): FileUse {
    return this.#use;
  }

  get expiring(): number {
    return this.#expiring;
  }

  get(key: Uint8Array, hash = hashOf(key), skipped = 0): Buffer | undefined {
    return this.#cache.get(key, this.#read, hash, skipped);
  }

  find(key: Uint8Array, hash: number, skipped: number): Span | undefined {
    return this.#cache.find(key, this.#read, hash, skipped);
  }

  getHeader(key: Uint8Array, hash: number): Buffer | undefined {
    return this.#cache.has(key, hash) ? this.#cache.get(key, undefined, hash) : this.#content.getHeader(key);
  }

  lengthOf(key: Uint8Array, hash: number): number | undefined {
    return this.#cache.get(key, undefined, hash)?.length ?? this.#content.lengthOf(key);
  }

  peek(key: Uint8Array): Presence {
    const stored = this.getHeader(key, hashOf(key));
    return stored ? { expiresAt: firstExpiryIn(stored) } : "absent";
  }

  rows(query: RangeQuery): Iterable<Row> {
    return this.#scans.rows(query);
  }

  put(key: Uint8Array, stored: Buffer): void {
    const expiresAt = this.putUnindexed(key, stored);
    if (expiresAt !== undefined) this.index(key, expiresAt);
  }

  /** If this returns a time, call `index` with it in the same transaction, and before the key changes again. */
  putUnindexed(key: Uint8Array, stored: Buffer): number | undefined {
    this.#cache.drop(key);
    this.#scans.drop(key);
    this.#content.put(key, stored, this.#unindex);
    this.onChange?.(this.#content.data, key);
    return firstExpiryIn(stored);
  }

  index(key: Uint8Array, expiresAt: number): void {
    const entry = indexKey(expiresAt, key);
    this.#content.expiries.putSync(entry, EMPTY);
    this.onChange?.(this.#content.expiries, entry);
    this.#expiring++;
  }

  remove(key: Uint8Array): void {
    this.#cache.drop(key);
    this.#scans.drop(key);
    this.#unindex(key);
    this.#removeFrom(this.#content.data, key);
  }

  clear(): void {
    this.forgetAll();
    for (const table of [this.#content.data, this.#content.expiries]) {
      table.clearSync();
      this.onChange?.(table);
    }
    this.#expiring = 0;
  }

  /** Removes about `limit` rows of content that nobody reads any more. */
  sweep(limit: number): void {
    this.#content.cacheFirst(limit);
    for (const table of [this.#content.data, this.#content.expiries])
      for (const key of [...table.getKeys({ start: EMPTY, limit })]) this.#removeFrom(table, key);
  }

  expiringBefore(time: number, after?: ExpiringKey): Iterable<ExpiringKey> {
    if (this.#expiring === 0 || (after && after.expiresAt >= time)) return [];
    return this.#content.expiring(expiryRange(after, time));
  }

  /** Caches the changes that the writer thread has just flushed. If they began with a clear, so does the cache. */
  adopt({ rows, hidesLower }: Pick<Overlay, "rows" | "hidesLower">): void {
    if (hidesLower) this.forgetAll();
    if (!this.#scans.isEmpty) rows.forEachRow((key) => this.#scans.drop(key));
    this.#cache.adopt(rows);
  }

  /** Call this when another thread is going to remove all rows. Until it has, a layer above must hide them. */
  forgetAll(): void {
    this.#cache.clear();
    this.#scans.clear();
  }

  /** Counts the rows again, since another thread may have written or a transaction may have failed. */
  recount(): void {
    // A compaction may have replaced the file. Its rows are the same, so the caches stay.
    this.#content = this.#lmdb.tables[this.#tableIndex];
    this.#expiring = countOf(this.#content.expiries);
    this.#size = countOf(this.#content.data);
  }

  /** Makes all committed writes visible to reads. Call this after each transaction, even a failed one. */
  renew(): void {
    this.#lmdb.renew();
    this.recount();
    this.#use = this.#lmdb.use;
  }

  readonly #unindex = (key: Uint8Array): void => {
    if (this.#expiring === 0) return;
    const old = this.#content.getHeader(key);
    const expiresAt = old && firstExpiryIn(old);
    if (expiresAt === undefined) return;
    // A restore may not have added the entry yet.
    if (this.#removeFrom(this.#content.expiries, indexKey(expiresAt, key))) this.#expiring--;
  };

  #removeFrom(table: Table, key: Uint8Array): boolean {
    const wasThere = table.removeSync(key as Buffer);
    this.onChange?.(table, key);
    return wasThere;
  }
}

export type LmdbTables = PerTable<LmdbTable>;

export const tablesOf = (lmdb: LmdbFile): LmdbTables => [
  new LmdbTable(lmdb, 0),
  new LmdbTable(lmdb, 1),
  new LmdbTable(lmdb, 2),
  new LmdbTable(lmdb, 3),
];

/** Renews all tables; they share one read transaction. */
export function renew([first, ...others]: LmdbTables): void {
  first.renew();
  for (const other of others) other.recount();
}
