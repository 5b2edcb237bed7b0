/**
 * Finds the keys that a `volatile-*` policy may evict, in the expiry index. The index also lists any number of rows
 * that must not be evicted: hashes of which only fields expire, and keys of slots that are migrating. So each table has
 * a cursor before which no row can be evicted. A search resumes there, and reads a bounded number of rows.
 */

import { EMPTY } from "../../buffers.ts";
import { FIRST_DIRECTORY, MAIN_DB, readDirectory } from "../../store/databases/directory.ts";
import { keyIn, physicalDbOf } from "../../store/databases/physical-db-rows.ts";
import { expiryIn, firstExpiryIn, MAX_TIME_MS } from "../../store/encoding/value.ts";
import type { LayeredRows } from "../../store/layered-rows.ts";
import type { ExpiringKey } from "../../store/memtable/layer.ts";
import type { Store } from "../../store/store.ts";
import type { FoundKey } from "./sampler.ts";

type ExpiringCandidate = FoundKey & ExpiringKey;

/** The maximum number of rows that one search skips in a table. */
const MAX_SKIPPED_ROWS = 2048;

export class ExpiringKeys {
  readonly #ownership: Store["ownership"];
  readonly #isEvictable: (found: FoundKey) => boolean;
  readonly #cursors = new Map<LayeredRows, ExpiringKey>();
  /** The slot ownership for which the cursors hold. */
  #ownershipRecord: Store["ownership"]["record"];
  #isEmpty = false;

  constructor(ownership: Store["ownership"], isEvictable: (found: FoundKey) => boolean) {
    this.#ownership = ownership;
    this.#isEvictable = isEvictable;
  }

  /** Whether the whole index was searched, and no key can be evicted. */
  get isEmpty(): boolean {
    this.#restartIfSlotsMoved();
    return this.#isEmpty;
  }

  /** Call this when all keys of a database were replaced. */
  restart(): void {
    this.#cursors.clear();
    this.#isEmpty = false;
  }

  /** Call this for each key that is written, since it may be listed before a cursor. */
  written(stored: Buffer): void {
    if (expiryIn(stored) === undefined) return;
    const due = firstExpiryIn(stored) as number;
    this.#isEmpty = false;
    for (const [table, { expiresAt }] of this.#cursors)
      if (due <= expiresAt) this.#cursors.set(table, { expiresAt: Math.max(0, due - 1), key: EMPTY });
  }

  /** The keys that are due first, up to `limit` of each table. There may be more even if it finds none: see `isEmpty`. */
  search(limit: number): readonly FoundKey[] {
    this.#restartIfSlotsMoved();
    const { keys, space } = this.#ownership;
    const results = (space.hasDatabases ? [keys, space.parts] : [keys]).map((table) => this.#searchTable(table, limit));
    const found = results.flatMap((result) => result.found);
    this.#isEmpty = found.length === 0 && results.every(({ isLast }) => isLast);
    return found.sort((a, b) => a.expiresAt - b.expiresAt);
  }

  #searchTable(
    table: LayeredRows,
    limit: number,
  ): { readonly found: readonly ExpiringCandidate[]; readonly isLast: boolean } {
    const { areas: physicalDbs } = readDirectory(this.#ownership.space.parts) ?? FIRST_DIRECTORY;
    const isMain = table === this.#ownership.keys;
    const found: ExpiringCandidate[] = [];
    let rowsRead = 0;
    for (const { key, expiresAt } of table.byExpiry(MAX_TIME_MS, this.#cursors.get(table))) {
      const database = physicalDbs.indexOf(isMain ? MAIN_DB : (physicalDbOf(key) as number));
      const row = { database, key: isMain ? key : keyIn(key), expiresAt };
      if (database >= 0 && this.#isEvictable(row)) found.push(row);
      else if (found.length === 0) this.#cursors.set(table, { key: Buffer.from(key), expiresAt });
      if (found.length === limit || ++rowsRead - found.length === MAX_SKIPPED_ROWS) return { found, isLast: false };
    }
    return { found, isLast: true };
  }

  /** Restarts when slot ownership changes, since skipped keys may have become evictable. */
  #restartIfSlotsMoved(): void {
    const { record } = this.#ownership;
    if (record !== this.#ownershipRecord) this.restart();
    this.#ownershipRecord = record;
  }
}
