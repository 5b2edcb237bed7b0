/** A read-only view of the data in LMDB, for a worker thread. It stays the same while others write. */
import { isRestoring, readPosition, readProgress, readRestoreState, readTime } from "./facts.ts";
import type { ReadableDatabase } from "./keyspace.ts";
import { Layer } from "./layer.ts";
import { LayeredKeyspace } from "./layered-keyspace.ts";
import { LayeredRows } from "./layered-rows.ts";
import { Overlay, type OverlayImage } from "./overlay.ts";
import type { Base } from "./prepared.ts";
import { type Bank, partsOf, type Slot, type Tree } from "./tree.ts";
import { TreeKeyspace } from "./tree-keyspace.ts";

/**
 * Calls `read` with the newest data, as of the time `now`. Returns undefined instead if LMDB's file is not the state
 * after a whole entry, or is older than the entry `index`.
 */
export function readTree<T>(
  tree: Tree,
  { dir, index, now }: { readonly dir: string; readonly index: number; readonly now: number },
  read: (space: ReadableDatabase) => T,
): T | undefined {
  tree.renew();
  try {
    const { facts } = tree;
    if (isRestoring(facts) || readProgress(facts) || readPosition(facts, dir).index < index) return undefined;
    const space = keyspaceIn(tree, readRestoreState(facts).live);
    space.now = Math.max(now, readTime(facts));
    return read(space);
  } finally {
    tree.release();
  }
}

/** The data in this set of tables ("bank") of LMDB's current view, beneath the given changes. */
export function keyspaceIn(tree: Tree, bank: Bank, generations: Base["generations"] = []): LayeredKeyspace {
  const rowsOf = (slot: Slot, changes: readonly OverlayImage[]): LayeredRows => {
    const table = new TreeKeyspace(tree, slot);
    const rows = new LayeredRows(new Layer(new Overlay(), table), table);
    for (const image of changes) rows.absorb(image);
    return rows;
  };
  const [keys, parts] = [generations.map(({ rows }) => rows), generations.map(({ parts }) => parts)];
  return new LayeredKeyspace(rowsOf(bank, keys), rowsOf(partsOf(bank), parts));
}
