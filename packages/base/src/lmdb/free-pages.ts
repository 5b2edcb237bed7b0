/** The pages that LMDB's free list names. If one of them is in use, a later write will destroy its rows. */
import { int64At, META_PAGES } from "./layout.ts";
import type { Version } from "./meta.ts";

const ITEM_BYTES = 8;

export class FreePages {
  readonly #since: Version;
  readonly #bits: Uint8Array;

  /** Records may come from `since` or from any later version. */
  constructor(since: Version) {
    this.#since = since;
    this.#bits = new Uint8Array(Math.floor(since.lastPage / 8) + 1);
  }

  /**
   * A record is a count and that many items: a page, a zero for nothing, or the negated length of a run and then its
   * first page. Returns false if it is malformed.
   */
  add(record: Buffer, lastPage: number): boolean {
    const capacity = Math.floor(record.length / ITEM_BYTES) - 1;
    const itemAt = (index: number): number => (index > capacity ? 0 : int64At(record, index * ITEM_BYTES));
    const count = itemAt(0);
    if (count < 0 || count > capacity) return false;
    for (let index = 1; index <= count; index++) {
      const item = itemAt(index);
      const [first, length] = item < 0 ? [itemAt(++index), -item] : [item, 1];
      if (first === 0) continue;
      if (first < META_PAGES || first + length - 1 > lastPage) return false;
      for (let page = first; page < first + length && page <= this.#since.lastPage; page++)
        this.#bits[page >>> 3] = (this.#bits[page >>> 3] as number) | (1 << (page & 7));
    }
    return true;
  }

  /** Whether a page that is in use now, and was written by `transaction`, was in use while it was listed here. */
  conflictsWith(page: number, transaction: number): boolean {
    return transaction <= this.#since.transaction && this.#has(page);
  }

  hasAllFrom(first: number): boolean {
    for (let page = first; page <= this.#since.lastPage; page++) if (!this.#has(page)) return false;
    return true;
  }

  #has(page: number): boolean {
    return ((this.#bits[page >>> 3] ?? 0) & (1 << (page & 7))) !== 0;
  }
}
