/** Stacks the in-memory layers of changes on LMDB's tables. */
import { Layer } from "./layer.ts";
import { LayeredRows } from "./layered-rows.ts";
import { Overlay } from "./overlay.ts";
import type { Slots } from "./tree.ts";
import type { Spaces, TreeKeyspace } from "./tree-keyspace.ts";
import type { Layers } from "./write-behind.ts";

export function layersOver([keys, otherKeys, parts, otherParts]: Spaces): Slots<Layers> {
  const over = (tree: TreeKeyspace): Layers => {
    const middle = new Layer(new Overlay(), tree);
    return { tree, middle, top: new Layer(new Overlay(), middle) };
  };
  return [over(keys), over(otherKeys), over(parts), over(otherParts)];
}

export const rowsOver = ({ top, tree }: Layers): LayeredRows => new LayeredRows(top, tree);
