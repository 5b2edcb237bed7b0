/**
 * The before-images of the rows that one operation changes in a RowLog (row-log.ts), for savepoint.ts.
 *
 * Most cost no copy: a replaced row stays where it is in its chunk, which the record keeps alive. Only a row that is
 * changed in place is copied, into a small buffer that all operations of the thread reuse. Once that is full, the
 * operation writes such rows anew. Rows that it has written itself need no record. So there is one record for each
 * changed key, plus a bounded number.
 */

export interface UndoRecord {
  /** A row in the format of row-format.ts begins at `at`. */
  readonly bytes: Buffer;
  readonly at: number;
  /** If set, the key had no row before, and this is its first. */
  readonly isNew: boolean;
  readonly earlier: UndoRecord | undefined;
}

/** Room for the B+ tree nodes that a command on a few dozen members changes. */
const COPIES = Buffer.alloc(128 * 1024);
let copiedBytes = 0;

/** Call this before each operation. Operations never overlap, since they don't await. */
export function dropCopies(): void {
  copiedBytes = 0;
}

/** A record with a copy of the row; undefined if there is no room for it. */
export function recordCopy(row: Buffer, earlier: UndoRecord | undefined): UndoRecord | undefined {
  const at = copiedBytes;
  if (at + row.length > COPIES.length) return undefined;
  COPIES.set(row, at);
  copiedBytes += row.length;
  return { bytes: COPIES, at, isNew: false, earlier };
}
