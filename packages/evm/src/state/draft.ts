import type { Bytes, Hash, StateReader } from "../types.ts";
import type { AppliedChanges } from "./changes.ts";
import { readerOf } from "./reader.ts";
import type { RowKey, RowReader, Rows } from "./rows.ts";

/** A calculated state that is not stored, and may never be. Other drafts can be based on it. */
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
   * Call this once the draft is stored. It then reads from the store, so that the drafts it was based on can be freed.
   */
  settle(stored: RowReader): void {
    this.#view = stored;
  }
}
