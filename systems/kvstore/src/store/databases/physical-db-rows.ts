/**
 * Stores the keys of the physical databases other than 0. Each has a key prefix in the table that also holds the rows
 * of large collections (directory.ts).
 */

import { allocate, EMPTY, tailOf } from "../../buffers.ts";
import { collectionIdIn } from "../collections/head.ts";
import { CollectionParts, isSystemRow } from "../collections/parts.ts";
import { setUint48, uint48At } from "../encoding/bytes.ts";
import { expiryIn } from "../encoding/value.ts";
import { MAX_KEY_BYTES, type RangeQuery, type Row, withBounds } from "../keyspace.ts";
import type { KeyRows, LayeredRows } from "../layered-rows.ts";
import { TABLES } from "./directory.ts";

const TABLE_AT = 6;
const DB_AT = 7;
const NUMBER_BYTES = 6;
/** The bytes before the key in a row's key. */
export const DB_PREFIX_BYTES = DB_AT + NUMBER_BYTES;

/** The LMDB key for a client's key. */
export function rowKeyOf(physicalDb: number, key: Uint8Array = EMPTY): Buffer {
  const bytes = allocate(DB_PREFIX_BYTES + key.length);
  setUint48(bytes, 0, 0);
  bytes[TABLE_AT] = TABLES.keys;
  setUint48(bytes, physicalDb, DB_AT);
  bytes.set(key, DB_PREFIX_BYTES);
  return bytes;
}

/** The physical database of a client's key; undefined for any other row of the table. */
export const physicalDbOf = (rowKey: Buffer): number | undefined =>
  rowKey[TABLE_AT] === TABLES.keys && isSystemRow(rowKey) ? uint48At(rowKey, DB_AT) : undefined;

export const keyIn = (rowKey: Buffer): Buffer => tailOf(rowKey, DB_PREFIX_BYTES);

export class PhysicalDbRows implements KeyRows {
  readonly #parts: LayeredRows;
  readonly #physicalDb: number;

  constructor(parts: LayeredRows, physicalDb: number) {
    this.#parts = parts;
    this.#physicalDb = physicalDb;
  }

  get size(): number {
    return this.#counts()[0];
  }

  get expiring(): number {
    return this.#counts()[1];
  }

  get(key: Uint8Array): Buffer | undefined {
    return this.#parts.get(rowKeyOf(this.#physicalDb, key));
  }

  getHeader(key: Uint8Array): Buffer | undefined {
    return this.#parts.getHeader(rowKeyOf(this.#physicalDb, key));
  }

  bytesOf(key: Uint8Array): number {
    return this.#parts.bytesOf(rowKeyOf(this.#physicalDb, key));
  }

  *rows(query: RangeQuery): Generator<Row> {
    const { start, end, includeEnd = true } = query;
    // A longer bound selects the same keys, and LMDB could not take it.
    const bound = (key: Uint8Array): Buffer => rowKeyOf(this.#physicalDb, key.subarray(0, MAX_KEY_BYTES + 1));
    const last = end ? bound(end) : rowKeyOf(this.#physicalDb + 1);
    const rows = this.#parts.rows(withBounds(query, bound(start ?? EMPTY), last, end !== undefined && includeEnd));
    for (const { key, stored } of rows) yield { key: keyIn(key), stored };
  }

  /** Scans at most `limit` entries of the shared expiry index, so it may miss some of this database. */
  expiries(limit: number): number[] {
    const times: number[] = [];
    let left = limit;
    for (const { key, expiresAt } of this.#parts.byExpiry()) {
      if (physicalDbOf(key) === this.#physicalDb) times.push(expiresAt);
      if (--left <= 0) break;
    }
    return times;
  }

  put(key: Uint8Array, stored: Buffer, old: Buffer | undefined): void {
    const id = collectionIdIn(stored);
    if (id !== undefined && id !== (old && collectionIdIn(old)))
      new CollectionParts(this.#parts, 0).put(TABLES.spared, id);
    this.#addToCounts(old ? 0 : 1, expires(stored) - expires(old));
    this.#parts.put(rowKeyOf(this.#physicalDb, key), stored);
  }

  remove(key: Uint8Array, old: Buffer | undefined): void {
    if (!old) return;
    this.#addToCounts(-1, -expires(old));
    this.#parts.remove(rowKeyOf(this.#physicalDb, key));
  }

  #counts(): readonly [size: number, expiring: number] {
    const span = new CollectionParts(this.#parts, 0).find(TABLES.counts, this.#physicalDb);
    return span ? [uint48At(span.bytes, span.start), uint48At(span.bytes, span.start + NUMBER_BYTES)] : [0, 0];
  }

  #addToCounts(moreKeys: number, moreExpiring: number): void {
    if (moreKeys === 0 && moreExpiring === 0) return;
    const [size, expiring] = this.#counts();
    const bytes = new CollectionParts(this.#parts, 0).allocate(TABLES.counts, this.#physicalDb, 2 * NUMBER_BYTES);
    setUint48(bytes, size + moreKeys, 0);
    setUint48(bytes, expiring + moreExpiring, NUMBER_BYTES);
  }
}

const expires = (stored: Buffer | undefined): number => (stored && expiryIn(stored) !== undefined ? 1 : 0);
