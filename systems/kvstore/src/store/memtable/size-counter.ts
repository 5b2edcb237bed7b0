/**
 * Counts the bytes of a table's rows, for `maxmemory`. The count is not stored, since every write would then have to
 * look up the row that it replaces, even without `maxmemory`. So it begins with a walk over the table, in slices.
 * Changes to rows that the walk has passed are counted as they happen.
 *
 * Invariant: `bytes` is exact for the rows that the walk has passed. So it is never too high, and once the walk has
 * ended it is the same on every member with the same data.
 */
import { hashOf } from "../encoding/key-hash.ts";
import type { Layer } from "./layer.ts";

/** What a row takes in the data file beside its key and its stored value: its header, its checksum and a pointer. */
export const ROW_BYTES = 16;

/** `length` is that of the stored value; undefined if there is no such row. */
export const rowBytes = (key: Uint8Array, length: number | undefined): number =>
  length === undefined ? 0 : ROW_BYTES + key.length + length;

export class SizeCounter {
  bytes = 0;
  isComplete = false;
  readonly #table: { readonly layer: Layer };
  readonly #isExempt: ((key: Uint8Array) => boolean) | undefined;
  /** The last key that the walk has passed. */
  #last: Buffer | undefined;
  #saved: readonly [bytes: number, isComplete: boolean, last: Buffer | undefined] = [0, false, undefined];

  /** Rows for which `isExempt` holds are not counted. */
  constructor(table: { readonly layer: Layer }, isExempt?: (key: Uint8Array) => boolean) {
    this.#isExempt = isExempt;
    this.#table = table;
  }

  /** Call this before a row gets a stored value of this length, or is removed. */
  replace(key: Uint8Array, length: number | undefined): void {
    if (this.#covers(key)) this.bytes += rowBytes(key, length) - this.#bytesOf(key);
  }

  /** Call this with -1 before the rows change in any way, and with 1 afterwards. */
  add(keys: Iterable<Uint8Array>, sign: 1 | -1): void {
    for (const key of keys) if (this.#covers(key)) this.bytes += sign * this.#bytesOf(key);
  }

  /** Call this when all rows are removed or replaced. */
  restart(isEmpty: boolean): void {
    [this.bytes, this.isComplete, this.#last] = [0, isEmpty, undefined];
  }

  save(): void {
    this.#saved = [this.bytes, this.isComplete, this.#last];
  }

  /** Call this when the changes since `save` are undone. */
  restore(): void {
    [this.bytes, this.isComplete, this.#last] = this.#saved;
  }

  /** Walks over up to `limit` more rows. */
  advance(limit: number): void {
    if (this.isComplete) return;
    let left = limit;
    const from = this.#last && { start: this.#last, afterStart: true };
    for (const { key } of this.#table.layer.rows({ ...from, keysOnly: true, withRemoved: true })) {
      if (!this.#isExempt?.(key)) this.bytes += this.#bytesOf(key);
      this.#last = key;
      if (--left === 0) return;
    }
    this.isComplete = true;
  }

  #covers(key: Uint8Array): boolean {
    if (this.#isExempt?.(key)) return false;
    return this.isComplete || (this.#last !== undefined && Buffer.compare(key, this.#last) <= 0);
  }

  #bytesOf(key: Uint8Array): number {
    return rowBytes(key, this.#table.layer.lengthOf(key, hashOf(key)));
  }
}
