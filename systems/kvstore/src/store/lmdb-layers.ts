/** Stacks two memtables on each LMDB table: `top` takes new writes, and `middle` is being flushed. */
import { Layer } from "./layer.ts";
import { LayeredRows } from "./layered-rows.ts";
import type { PerTable } from "./lmdb-file.ts";
import type { LmdbTable, LmdbTables } from "./lmdb-table.ts";
import { Overlay } from "./overlay.ts";
import type { Layers } from "./write-behind.ts";

export function layersOver([keys, otherKeys, parts, otherParts]: LmdbTables): PerTable<Layers> {
  const over = (lmdb: LmdbTable): Layers => {
    const middle = new Layer(new Overlay(), lmdb);
    return { lmdb, middle, top: new Layer(new Overlay(), middle) };
  };
  return [over(keys), over(otherKeys), over(parts), over(otherParts)];
}

export const rowsOver = ({ top, lmdb }: Layers): LayeredRows => new LayeredRows(top, lmdb);
