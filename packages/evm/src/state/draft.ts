import type { Bytes, Hash, StateReader } from "../types.ts";
import type { AppliedChanges } from "./changes.ts";
import { readerOf } from "./reader.ts";
import type { RowKey, RowReader, Rows } from "./rows.ts";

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

  /** Call this after the commit. The draft then reads from the store, so that its parent drafts can be freed. */
  settle(stored: RowReader): void {
    this.#view = stored;
  }
}
