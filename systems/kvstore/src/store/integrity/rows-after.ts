/**
 * Scans a table without sorting all its changes. The first scan of a memtable sorts it, which under heavy writes stops
 * the thread for tens of milliseconds, and each part of a digest would meet a new memtable. A part covers few keys, so
 * it is far cheaper to pick the changes among those.
 */
import { fromLatin1 } from "../../buffers.ts";
import type { RangeQuery, Row } from "../keyspace.ts";
import { Layer } from "../layer.ts";
import type { Memtables } from "../lmdb-layers.ts";
import { Overlay } from "../overlay.ts";

/** Picked changes are copied. Beyond this size, sorting the memtables is no worse. */
const MAX_PICKED_BYTES = 2 * 1024 * 1024;

const after = (key: Buffer | undefined): RangeQuery => ({
  ...(key && { start: key, afterStart: true }),
  reusesBuffers: true,
});

/** All rows after `start`, each valid until the next. About the first `expectedRows` are cheap. */
export function* rowsAfter(
  { lmdb, overlays, top }: Memtables,
  start: Buffer | undefined,
  expectedRows: number,
): Generator<Row> {
  const changes = overlays.reduce((sum, { count }) => sum + count, 0);
  if (changes <= expectedRows || overlays.some(({ hidesLower }) => hidesLower)) return yield* top.rows(after(start));
  const end = nthKey(lmdb.rows({ ...after(start), keysOnly: true }), expectedRows);
  const picked = changesBetween(overlays, start?.toString("latin1") ?? "", end?.toString("latin1"));
  if (!picked) return yield* top.rows(after(start));
  yield* new Layer(picked, lmdb).rows({ ...after(start), ...(end && { end }) });
  if (end) yield* top.rows(after(end));
}

function nthKey(rows: Iterable<Row>, n: number): Buffer | undefined {
  let count = 0;
  for (const { key } of rows) if (++count === n) return Buffer.from(key);
  return undefined;
}

/** Both bounds are included. Undefined if there are too many changes. */
function changesBetween(overlays: readonly Overlay[], first: string, last: string | undefined): Overlay | undefined {
  const picked = new Overlay({ isScratch: true });
  for (const { rows } of overlays)
    for (const position of rows.positions()) {
      const key = rows.keyTextAt(position);
      if (key < first || (last !== undefined && key > last)) continue;
      picked.set(fromLatin1(key), rows.storedAt(position));
      if (picked.sizeBytes > MAX_PICKED_BYTES) return undefined;
    }
  return picked;
}
