/**
 * Digests the store's content in parts, to compare members. The content is the rows of the table of keys and of the
 * table of parts, which also has the other databases, users, functions, scripts and slots. All versions make the same
 * rows from the same entries, since WATCH relies on that too. So it does not matter which pages hold a row, or whether
 * it is still in memory. Expired rows count until an entry removes them, so no clock matters either.
 */
import { createHash, type Hash } from "node:crypto";
import type { PartDigest } from "@coracle/base/integrity";
import { copyInto } from "../../buffers.ts";
import type { Memtables } from "../lmdb-layers.ts";
import type { ChangedRow } from "../row-format.ts";
import { rowsAfter } from "../row-sort.ts";

/** Increase it whenever the same entries may give another digest. Members of different versions are not compared. */
export const DIGEST_VERSION = 1;

/** A part ends with the row that reaches this size. A large collection has many rows, and so spans many parts. */
const PART_BYTES = 512 * 1024;
/** What a row costs beside its bytes. */
const ROW_COST_BYTES = 256;
const JOINED_BYTES = 8 * 1024;

/** `lastKey` is in base64. `rows` counts those of the parts before, for the progress. */
type Cursor = readonly [table: number, rows: number, lastKey?: string];

export function digestPart(tables: readonly Memtables[], cursor: string | undefined): PartDigest {
  const [table, rowsBefore, lastKey]: Cursor = cursor === undefined ? [0, 0] : JSON.parse(cursor);
  const after = lastKey === undefined ? undefined : Buffer.from(lastKey, "base64");
  const hash = new RowHash();
  let [rows, sizeBytes] = [rowsBefore, 0];
  const partBefore = (next: Cursor | undefined): PartDigest => ({
    digest: hash.digest(),
    next: next && JSON.stringify(next),
    progress: Math.min(1, rows / tables.reduce((sum, { lmdb }) => sum + lmdb.size, 1)),
  });
  for (const { key, stored } of tables[table] ? contentAfter(tables[table], after) : []) {
    if (!stored) continue;
    hash.add(key, stored);
    rows++;
    sizeBytes += ROW_COST_BYTES + key.length + stored.length;
    if (sizeBytes >= PART_BYTES) return partBefore([table, rows, key.toString("base64")]);
  }
  return partBefore(table + 1 < tables.length ? [table + 1, rows] : undefined);
}

/** SHA-256 of each row's two lengths, key and value. A call into OpenSSL costs more than a short row, so they are joined. */
class RowHash {
  readonly #hash = createHash("sha256");
  readonly #joined = Buffer.alloc(JOINED_BYTES);
  #end = 0;

  add(key: Buffer, stored: Buffer): void {
    const rowBytes = 8 + key.length + stored.length;
    if (this.#end + rowBytes > JOINED_BYTES) this.#flush();
    this.#end = this.#joined.writeUInt32BE(stored.length, this.#joined.writeUInt32BE(key.length, this.#end));
    if (rowBytes > JOINED_BYTES) {
      this.#flush().update(key).update(stored);
      return;
    }
    copyInto(this.#joined, key, this.#end);
    copyInto(this.#joined, stored, this.#end + key.length);
    this.#end += key.length + stored.length;
  }

  digest(): string {
    return this.#flush().digest("base64");
  }

  #flush(): Hash {
    this.#hash.update(this.#joined.subarray(0, this.#end));
    this.#end = 0;
    return this.#hash;
  }
}

/** With tombstones. A layer's own scan would first sort all of its changes, and then track each new key. */
function contentAfter({ lmdb, overlays }: Memtables, after: Buffer | undefined): Iterable<ChangedRow> {
  return overlays.reduce<Iterable<ChangedRow>>(
    (lower, { rows, hidesLower }) => {
      const changes = rowsAfter(rows.list(), after);
      return hidesLower ? changes : merged(changes, lower);
    },
    lmdb.rows({ ...(after && { start: after, afterStart: true }), reusesBuffers: true }),
  );
}

function* merged(changes: Generator<ChangedRow>, lower: Iterable<ChangedRow>): Generator<ChangedRow> {
  let change: ChangedRow | undefined = changes.next().value;
  for (const row of lower) {
    for (; change && change.key.compare(row.key) < 0; change = changes.next().value) yield change;
    if (!change?.key.equals(row.key)) yield row;
  }
  if (change) yield change;
  yield* changes;
}
