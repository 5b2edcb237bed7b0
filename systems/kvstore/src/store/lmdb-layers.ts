/** The memtables over each LMDB table: one that takes new writes, and sealed ones that wait to be flushed. */

import type { BaseState } from "./apply/prepared.ts";
import { LayeredRows } from "./layered-rows.ts";
import type { PerTable } from "./lmdb/lmdb-file.ts";
import type { LmdbTable, LmdbTables } from "./lmdb/lmdb-table.ts";
import { Layer } from "./memtable/layer.ts";
import { copyOfOverlay, Overlay } from "./memtable/overlay.ts";

export class Memtables {
  readonly lmdb: LmdbTable;
  /** Takes new changes. It stays the same object, since keyspaces keep it. */
  readonly top: Layer;
  /** The oldest first. Each lies over the one before it. */
  readonly #sealed: Layer[] = [];

  constructor(lmdb: LmdbTable) {
    this.lmdb = lmdb;
    this.top = new Layer(new Overlay(), lmdb);
  }

  /** All changes that are not in LMDB, the oldest first. */
  get overlays(): readonly Overlay[] {
    return [...this.#sealed, this.top].map(({ overlay }) => overlay);
  }

  get oldest(): Overlay {
    return (this.#sealed[0] ?? this.top).overlay;
  }

  /** Closes the top memtable for writes, and begins a new one. */
  seal(): void {
    // A spill seals in the middle of an operation.
    this.top.overlay.commit();
    this.top.overlay.isQueued = this.#sealed.length > 0;
    const sealed = new Layer(this.top.overlay, this.top.lower);
    this.#sealed.push(sealed);
    this.top.overlay = new Overlay();
    this.top.lower = sealed;
  }

  /** Removes the oldest sealed memtables, once LMDB has their changes or a later one hides them. */
  drop(count: number): void {
    this.#sealed.splice(0, count);
    (this.#sealed[0] ?? this.top).lower = this.lmdb;
  }

  /** Whether the memtables before the one at this index of `overlays` have no effect on the data. */
  areObsoleteBefore(index: number): boolean {
    const { overlays } = this;
    return overlays[index]?.hidesLower === true || overlays.slice(0, index).every(({ isEmpty }) => isEmpty);
  }
}

export const layersOver = ([keys, otherKeys, parts, otherParts]: LmdbTables): PerTable<Memtables> => [
  new Memtables(keys),
  new Memtables(otherKeys),
  new Memtables(parts),
  new Memtables(otherParts),
];

export const rowsOver = ({ top, lmdb }: Memtables): LayeredRows => new LayeredRows(top, lmdb);

/** The changes of a table of keys and of its parts, for another thread. */
export const copyOfChanges = (
  { overlays: keys }: Memtables,
  { overlays: parts }: Memtables,
): BaseState["generations"] =>
  keys.map(({ image }, index) => ({
    rows: copyOfOverlay(image),
    parts: copyOfOverlay((parts[index] as Overlay).image),
  }));
