import type { Bytes, Hash, StateReader } from "../types.ts";
import type { AppliedChanges } from "./changes.ts";
import { readerOf } from "./reader.ts";
import { Overlay, type RowKey, type RowReader, type Rows } from "./rows.ts";

/** An uncommitted state: a block's changes, in memory, on top of a stored state or another draft. */
export class Draft implements RowReader {
  readonly root: Hash;
  readonly parentRoot: Hash;
  readonly reader: StateReader;
  /** The rows that differ from the parent's. */
  readonly rows: Rows;
  #view: RowReader;

  constructor({ root, state }: AppliedChanges, parentRoot: Hash) {
    this.root = root;
    this.parentRoot = parentRoot;
    this.reader = readerOf(this);
    this.rows = state.rows;
    this.#view = state;
  }

  get(key: RowKey): Bytes | undefined {
    return this.#view.get(key);
  }

  /**
   * Merges the changes of parent drafts into this one's view, unless they are much larger. A read then passes about
   * log n of a series of n drafts. Not for parents that will be committed: this draft would not notice their `settle`.
   */
  compact(): this {
    while (this.#view instanceof Overlay && this.#view.below instanceof Draft) {
      const lower: RowReader = this.#view.below.#view;
      if (!(lower instanceof Overlay) || lower.rows.size > 2 * this.#view.rows.size) break;
      const rows = new Map(lower.rows);
      for (const [key, row] of this.#view.rows) rows.set(key, row);
      this.#view = new Overlay(lower.below, rows);
    }
    return this;
  }

  /** Call this after the commit. The draft then reads from the store, so that its parent drafts can be freed. */
  settle(stored: RowReader): void {
    this.#view = stored;
  }
}
