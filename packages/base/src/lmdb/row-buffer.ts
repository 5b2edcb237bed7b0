import { PAGE_SIZES } from "./meta.ts";
import { NO_LEAF, type PageRow } from "./tree-page.ts";

/**
 * Gathers the bytes of rows. A copy between two buffers first makes a view of its range, which costs more than a short
 * row does. So each leaf is copied once, behind the gathered bytes, and its rows move within one buffer.
 */
export class RowBuffer {
  readonly bytes: Buffer;
  readonly #withLeaf: Buffer;
  #leaf = NO_LEAF;

  constructor(sizeBytes: number) {
    this.#withLeaf = Buffer.alloc(sizeBytes + Math.max(...PAGE_SIZES));
    this.bytes = this.#withLeaf.subarray(0, sizeBytes);
  }

  /** Like `row.page.copy(bytes, at, start, end)`. The range must fit. */
  copyIn(at: number, { page, leaf }: PageRow, start: number, end: number): void {
    const { length } = this.bytes;
    if (leaf === NO_LEAF || leaf !== this.#leaf) this.#withLeaf.set(page, length);
    this.#leaf = leaf;
    this.#withLeaf.copyWithin(at, length + start, length + end);
  }
}
