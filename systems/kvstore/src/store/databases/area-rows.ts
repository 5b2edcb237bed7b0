/**
 * Stores the keys of further Redis databases. Each has a key prefix (its "area") in the table that also holds the rows
 * of large collections (directory.ts).
 */
import { setUint48, uint48At } from "../bytes.ts";
import { spreadIdIn } from "../collections/head.ts";
import { hasNoOwner, Spread } from "../collections/spread.ts";
import { MAX_KEY_BYTES, type RangeQuery, type Row } from "../keyspace.ts";
import type { KeyRows, LayeredRows } from "../layered-rows.ts";
import { expiryIn } from "../value.ts";
import { TABLES } from "./directory.ts";

const TABLE_AT = 6;
const AREA_AT = 7;
const NUMBER_BYTES = 6;
/** The bytes before the key in a row's key. */
export const AREA_PREFIX_BYTES = AREA_AT + NUMBER_BYTES;

const NOTHING = Buffer.alloc(0);

/** The key of a key's row. */
export function rowKeyOf(area: number, key: Uint8Array = NOTHING): Buffer {
  const bytes = Buffer.allocUnsafe(AREA_PREFIX_BYTES + key.length);
  setUint48(bytes, 0, 0);
  bytes[TABLE_AT] = TABLES.keys;
  setUint48(bytes, area, AREA_AT);
  bytes.set(key, AREA_PREFIX_BYTES);
  return bytes;
}

/** The area, if the row of the parts is that of a key. */
export const areaOf = (rowKey: Buffer): number | undefined =>
  rowKey[TABLE_AT] === TABLES.keys && hasNoOwner(rowKey) ? uint48At(rowKey, AREA_AT) : undefined;

export const keyIn = (rowKey: Buffer): Buffer => rowKey.subarray(AREA_PREFIX_BYTES);

export class AreaRows implements KeyRows {
  readonly #parts: LayeredRows;
  readonly #area: number;

  constructor(parts: LayeredRows, area: number) {
    this.#parts = parts;
    this.#area = area;
  }

  get size(): number {
    return this.#counts()[0];
  }

  get expiring(): number {
    return this.#counts()[1];
  }

  get(key: Uint8Array): Buffer | undefined {
    return this.#parts.get(rowKeyOf(this.#area, key));
  }

  outline(key: Uint8Array): Buffer | undefined {
    return this.#parts.outline(rowKeyOf(this.#area, key));
  }

  bytesOf(key: Uint8Array): number {
    return this.#parts.bytesOf(rowKeyOf(this.#area, key));
  }

  *rows({ start, end, includeEnd = true, ...query }: RangeQuery): Generator<Row> {
    // A longer bound selects the same keys, and LMDB could not take it.
    const bound = (key: Uint8Array): Buffer => rowKeyOf(this.#area, key.subarray(0, MAX_KEY_BYTES + 1));
    const rows = this.#parts.rows({
      ...query,
      start: bound(start ?? NOTHING),
      end: end ? bound(end) : rowKeyOf(this.#area + 1),
      includeEnd: end !== undefined && includeEnd,
    });
    for (const { key, stored } of rows) yield { key: keyIn(key), stored };
  }

  /** Walks over the expiries of all these areas, and gives up after `limit` of them. */
  expiries(limit: number): number[] {
    const times: number[] = [];
    let left = limit;
    for (const { key, expiresAt } of this.#parts.byExpiry()) {
      if (areaOf(key) === this.#area) times.push(expiresAt);
      if (--left <= 0) break;
    }
    return times;
  }

  put(key: Uint8Array, stored: Buffer, old: Buffer | undefined): void {
    const id = spreadIdIn(stored);
    if (id !== undefined && id !== (old && spreadIdIn(old))) new Spread(this.#parts, 0).put(TABLES.spared, id);
    this.#count(old ? 0 : 1, expires(stored) - expires(old));
    this.#parts.put(rowKeyOf(this.#area, key), stored);
  }

  remove(key: Uint8Array, old: Buffer | undefined): void {
    if (!old) return;
    this.#count(-1, -expires(old));
    this.#parts.remove(rowKeyOf(this.#area, key));
  }

  #counts(): readonly [size: number, expiring: number] {
    const span = new Spread(this.#parts, 0).find(TABLES.counts, this.#area);
    return span ? [uint48At(span.bytes, span.start), uint48At(span.bytes, span.start + NUMBER_BYTES)] : [0, 0];
  }

  #count(moreKeys: number, moreExpiring: number): void {
    if (moreKeys === 0 && moreExpiring === 0) return;
    const [size, expiring] = this.#counts();
    const bytes = new Spread(this.#parts, 0).room(TABLES.counts, this.#area, 2 * NUMBER_BYTES);
    setUint48(bytes, size + moreKeys, 0);
    setUint48(bytes, expiring + moreExpiring, NUMBER_BYTES);
  }
}

const expires = (stored: Buffer | undefined): number => (stored && expiryIn(stored) !== undefined ? 1 : 0);
