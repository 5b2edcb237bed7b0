/**
 * Keeps the rows of collections that are scanned often, in order. A scan of LMDB costs a cursor, and for each row a call
 * into native code, a copy and a checksum. The row cache can't help, since it knows no order.
 *
 * The unit is a group: all rows with one prefix, such as the fields of a hash. It serves scans once it is complete. Its
 * size is not known beforehand, and it may change at any time. So it is loaded bit by bit, with half as much work as its
 * scans have cost since the last bit. A group that is scanned once is never loaded.
 */
import { compareBytes, copyOf } from "../../buffers.ts";
import type { RangeQuery, Row } from "../keyspace.ts";
import { countWhile } from "../memtable/sorted-ids.ts";
import { OBJECT_BYTES } from "../meter.ts";

/** The id of a collection, and one of its tables (collections/parts.ts). */
const PREFIX_BYTES = 7;
/** Beginning a scan of LMDB costs as much as this many rows. */
const SEEK_ROWS = 16;
const MIN_LOADED_ROWS = 32;
/** These take about ten milliseconds. */
const MAX_LOADED_ROWS = 4096;
/** Copying and checking this many bytes costs as much as a row. */
const BYTES_PER_ROW = 1024;
const ROW_BYTES = 1.5 * OBJECT_BYTES;
/** Short rows share pools of this size (buffers.ts), and each load may keep one alive. */
const POOL_BYTES = 8 * 1024;

interface Group {
  state: "partial" | "complete" | "too large";
  rows: Row[];
  sizeBytes: number;
  /** How many rows the next load may take. */
  credit: number;
}

/** The ids of one store are far below 2^45, so this is exact. */
function groupIdOf(key: Uint8Array): number {
  let id = 0;
  for (let at = 0; at < PREFIX_BYTES; at++) id = id * 256 + (key[at] ?? 0);
  return id;
}

export class ScanCache {
  readonly #scan: (query: RangeQuery) => Iterable<Row>;
  readonly #maxBytes: number;
  /** The oldest first. */
  readonly #groups = new Map<number, Group>();
  #sizeBytes = 0;

  constructor(scan: (query: RangeQuery) => Iterable<Row>, maxBytes: number) {
    this.#scan = scan;
    this.#maxBytes = maxBytes;
  }

  get isEmpty(): boolean {
    return this.#groups.size === 0;
  }

  /** The rows belong to the cache, and must not be changed. */
  rows(query: RangeQuery): Iterable<Row> {
    const { start, isInOneGroup, limit } = query;
    if (!isInOneGroup || !start || limit !== undefined) return this.#scan(query);
    if (this.#sizeBytes > this.#maxBytes) this.#evict();
    const group = this.#groupOf(groupIdOf(start));
    if (group.state === "partial" && group.credit >= MIN_LOADED_ROWS) this.#load(group, start);
    if (group.state === "complete") return within(group.rows, query);
    return group.state === "partial" ? credited(this.#scan(query), group) : this.#scan(query);
  }

  /** Call this when the row changes. */
  drop(key: Uint8Array): void {
    if (!this.isEmpty) this.#remove(groupIdOf(key));
  }

  clear(): void {
    this.#groups.clear();
    this.#sizeBytes = 0;
  }

  #remove(id: number): void {
    this.#sizeBytes -= this.#groups.get(id)?.sizeBytes ?? 0;
    this.#groups.delete(id);
  }

  #evict(): void {
    for (const id of this.#groups.keys()) if (this.#sizeBytes > this.#maxBytes / 2) this.#remove(id);
  }

  #groupOf(id: number): Group {
    const known = this.#groups.get(id);
    if (known) return known;
    const group: Group = { state: "partial", rows: [], sizeBytes: 0, credit: 0 };
    this.#groups.set(id, group);
    this.#grow(group, ROW_BYTES);
    return group;
  }

  #grow(group: Group, bytes: number): void {
    group.sizeBytes += bytes;
    this.#sizeBytes += bytes;
  }

  #load(group: Group, anyKey: Uint8Array): void {
    const prefix = anyKey.subarray(0, PREFIX_BYTES);
    const end = copyOf(prefix);
    (end[PREFIX_BYTES - 1] as number)++;
    const last = group.rows.at(-1)?.key;
    group.credit = Math.min(group.credit, MAX_LOADED_ROWS);
    this.#grow(group, POOL_BYTES);
    for (const row of this.#scan({ start: last ?? prefix, afterStart: last !== undefined, end, includeEnd: false })) {
      group.rows.push(row);
      group.credit -= 1 + row.stored.length / BYTES_PER_ROW;
      this.#grow(group, ROW_BYTES + row.key.length + row.stored.length);
      if (group.sizeBytes > this.#maxBytes / 2) {
        [group.state, group.rows, group.credit] = ["too large", [], 0];
        this.#grow(group, ROW_BYTES - group.sizeBytes);
      }
      if (group.credit <= 0) return;
    }
    group.state = "complete";
  }
}

function* credited(rows: Iterable<Row>, group: Group): Generator<Row> {
  group.credit += SEEK_ROWS / 2;
  for (const row of rows) {
    group.credit += 1 / 2;
    yield row;
  }
}

function* within(
  rows: readonly Row[],
  { start, afterStart = false, end, includeEnd = true, isReverse }: RangeQuery,
): Generator<Row> {
  const countUpTo = (bound: Uint8Array, isIncluded: boolean): number =>
    countWhile(rows, ({ key }) => compareBytes(key, bound) < (isIncluded ? 1 : 0));
  const from = start ? countUpTo(start, afterStart) : 0;
  const to = end ? countUpTo(end, includeEnd) : rows.length;
  for (let i = from; i < to; i++) yield rows[isReverse ? from + to - 1 - i : i] as Row;
}
