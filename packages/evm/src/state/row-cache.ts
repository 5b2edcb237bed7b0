import type { Bytes } from "../types.ts";
import type { RowKey } from "./rows.ts";

/**
 * Caches recently used rows, and also which rows do not exist. A block reads most rows twice, and those near the root
 * of the tries many times. There are two generations: when the younger one is full, it becomes the older one, and rows
 * that were not used since are evicted.
 */
export class RowCache {
  readonly #size: number;
  #young = new Map<RowKey, Bytes | undefined>();
  #old = new Map<RowKey, Bytes | undefined>();

  /** `size` is the number of rows per generation. */
  constructor(size: number) {
    this.#size = size;
  }

  get(key: RowKey, read: (key: RowKey) => Bytes | undefined): Bytes | undefined {
    const young = this.#young.get(key);
    if (young || this.#young.has(key)) return young;
    const row = this.#old.has(key) ? this.#old.get(key) : read(key);
    this.set(key, row);
    return row;
  }

  set(key: RowKey, row: Bytes | undefined): void {
    if (this.#young.size >= this.#size) {
      this.#old = this.#young;
      this.#young = new Map();
    }
    this.#young.set(key, row);
  }

  clear(): void {
    this.#young.clear();
    this.#old.clear();
  }
}
