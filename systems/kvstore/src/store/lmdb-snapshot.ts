/**
 * Reads a consistent snapshot from LMDB, while writes go on. LMDB has two sets of tables: the live one, and one that a
 * restore may be filling ("staged"). Each has a table of keys, and one of "parts": the rows of large collections and
 * the store's own bookkeeping, from which the header is made.
 */
import type { Position } from "@coracle/lease-log";
import { DIRECTORY_KEY, directoryIn, FIRST_DIRECTORY } from "./databases/directory.ts";
import { FORMAT_MARK_KEY } from "./format-mark.ts";
import { type LmdbFile, partsOf, type TableSet } from "./lmdb-file.ts";
import { readPosition, readRestoreState, readTime } from "./meta-table.ts";
import { RECORD_KEY, recordIn } from "./slot-ownership.ts";
import { ownContent, slotsIn } from "./slots/backup.ts";
import { encodeSnapshot, type SnapshotContent } from "./snapshot.ts";
import { otherTableSet } from "./staged-restore.ts";
import { valueIn } from "./value.ts";

/** A replica's snapshot (`isForMember`) includes an unfinished restore. Read all chunks, or stop the iterator. */
export function snapshotOf(
  lmdb: LmdbFile,
  dir: string,
  isForMember: boolean,
): { readonly at: Position; readonly chunks: AsyncIterable<Uint8Array> } {
  const frozen = lmdb.freeze();
  const at = readPosition(frozen.meta, dir);
  const restoreState = readRestoreState(frozen.meta);
  const { live } = restoreState;
  const partIn = (tableSet: TableSet, key: Buffer): Buffer | undefined => {
    const [row] = frozen.rows(partsOf(tableSet), { start: key, end: key });
    return row && valueIn(row.stored);
  };
  const tableSets = isForMember && restoreState.staged ? [live, otherTableSet(live)] : [live];
  const hasPart = (key: Buffer): boolean => tableSets.some((tableSet) => partIn(tableSet, key) !== undefined);
  const directory = partIn(live, DIRECTORY_KEY);
  const physicalDbs = directory
    ? directoryIn(directory).areas
    : hasPart(DIRECTORY_KEY)
      ? FIRST_DIRECTORY.areas
      : undefined;
  const header = {
    ...at,
    timeMs: readTime(frozen.meta),
    areas: physicalDbs,
    hasShardsFormat: hasPart(FORMAT_MARK_KEY),
  };
  const contentOf = (tableSet: TableSet): SnapshotContent => ({
    rows: frozen.rows(tableSet),
    parts: frozen.rows(partsOf(tableSet)),
  });
  const sendsRestoreState = isForMember && (restoreState.staged !== undefined || restoreState.replaced.length > 0);
  const ownershipJson = isForMember ? undefined : partIn(live, RECORD_KEY);
  const record = ownershipJson && recordIn(ownershipJson);
  const frames = sendsRestoreState
    ? encodeSnapshot(
        { ...header, replacement: restoreState },
        contentOf(live),
        restoreState.staged && contentOf(otherTableSet(live)),
      )
    : encodeSnapshot(
        { ...header, slots: record && slotsIn(record) },
        record ? ownContent(record, contentOf(live)) : contentOf(live),
      );
  return { at, chunks: releaseWhenDone(frames, frozen.release) };
}

/** Lets other work run between frames. Calls `release` once, even if the reader stops before the first frame. */
function releaseWhenDone(frames: Iterator<Buffer>, release: () => void): AsyncIterable<Uint8Array> {
  let isReleased = false;
  const end = (): void => {
    if (!isReleased) release();
    isReleased = true;
  };
  const next = async (): Promise<IteratorResult<Uint8Array>> => {
    await new Promise((resolve) => setImmediate(resolve));
    if (isReleased) return { done: true, value: undefined };
    const result = frames.next();
    if (result.done) end();
    return result;
  };
  const finish = async (): Promise<IteratorResult<Uint8Array>> => {
    end();
    return { done: true, value: undefined };
  };
  return { [Symbol.asyncIterator]: () => ({ next, return: finish }) };
}
