/** The data as the tree holds it, for a thread that only reads. It stays the same while others write. */
import { isRestoring, readPosition, readProgress, readReplacement, readTime } from "./facts.ts";
import type { ReadableKeyspace } from "./keyspace.ts";
import { Layer } from "./layer.ts";
import { LayeredKeyspace } from "./layered-keyspace.ts";
import { LayeredRows } from "./layered-rows.ts";
import { Overlay } from "./overlay.ts";
import { partsOf, type Slot, type Tree } from "./tree.ts";
import { TreeKeyspace } from "./tree-keyspace.ts";

/**
 * Calls `read` with the newest data, as of the time `now`. Returns undefined instead if the tree is not the state after
 * a whole entry, or is older than the entry `index`.
 */
export function readTree<T>(
  tree: Tree,
  { dir, index, now }: { readonly dir: string; readonly index: number; readonly now: number },
  read: (space: ReadableKeyspace) => T,
): T | undefined {
  tree.renew();
  try {
    const { facts } = tree;
    if (isRestoring(facts) || readProgress(facts) || readPosition(facts, dir).index < index) return undefined;
    const rowsOf = (slot: Slot): LayeredRows => {
      const table = new TreeKeyspace(tree, slot);
      return new LayeredRows(new Layer(new Overlay(), table), table);
    };
    const { live } = readReplacement(facts);
    const space = new LayeredKeyspace(rowsOf(live), rowsOf(partsOf(live)));
    space.now = Math.max(now, readTime(facts));
    return read(space);
  } finally {
    tree.release();
  }
}
