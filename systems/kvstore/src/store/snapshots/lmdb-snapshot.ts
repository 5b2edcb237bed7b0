/**
 * Reads a consistent snapshot from LMDB, while writes go on. LMDB has two sets of tables: the live one, and one that a
 * restore may be filling ("staged"). Each has a table of keys, and one of "parts": the rows of large collections and
 * the store's own bookkeeping, from which the header is made.
 */

import { dataFileBytes } from "@coracle/base/lmdb";
import { watchStream } from "@coracle/base/readers";
import type { StateMachine } from "@coracle/lease-log";
import { KvStoreError } from "../../errors.ts";
import { IMPORTING } from "../apply/import-steps.ts";
import { DIRECTORY_KEY, directoryIn, FIRST_DIRECTORY, MAIN_DB } from "../databases/directory.ts";
import { valueIn } from "../encoding/value.ts";
import { FORMAT_MARK_KEY, SPLIT_STRINGS_KEY } from "../format-mark.ts";
import type { Row } from "../keyspace.ts";
import { GATE_KEY, isImportRow } from "../keyspaces/import-record.ts";
import { RECORD_KEY, recordIn } from "../keyspaces/slot-ownership.ts";
import { corrupt } from "../lmdb/damage.ts";
import { type FrozenView, type LmdbFile, partsOf, type TableIndex, type TableSet } from "../lmdb/lmdb-file.ts";
import { usedBytesOf } from "../lmdb/pages.ts";
import { otherTableSet } from "../lmdb/table-names.ts";
import { checkMetadata, readPosition, readRestoreState, readTime } from "../meta-table.ts";
import { pageCopyOf } from "../page-copy/send.ts";
import { ownContent, slotsIn, unswapped } from "../slots/backup.ts";
import { encodeSnapshot, type SnapshotContent } from "../snapshot.ts";

/** Half of LMDB's slots for readers. If they ran out, the store's own reads would fail. */
const MAX_COPIES = 32;

/**
 * - `pages`: the whole state, with an unfinished restore, for another member (page-copy).
 * - `base`: the same without deleted values, for the archive.
 * - `rows`: the whole state in the form of snapshot.ts, which members and agents of all releases read.
 * - `backup`: the data alone in that form.
 */
export type SnapshotKind = "pages" | "base" | "rows" | "backup";

/**
 * Read all chunks, or stop the iterator. It rejects with `damaged` before the last one if a row is corrupt or missing,
 * and with ReaderError at a deadline.
 */
export function snapshotOf(
  lmdb: LmdbFile,
  dir: string,
  kind: SnapshotKind,
  owner: string,
): Awaited<ReturnType<StateMachine["snapshot"]>> {
  lmdb.assertOpen();
  if (lmdb.copies.size >= MAX_COPIES)
    throw new KvStoreError("busy", `TRYAGAIN ${MAX_COPIES} backups and snapshots are being read already`);
  const frozen = lmdb.freeze();
  try {
    const { frames, ...facts } =
      kind === "pages" || kind === "base"
        ? pageCopyOf(lmdb.newestVersion(), dir, { keepsDeleted: kind === "pages" })
        : { ...framesOf(frozen, dir, kind === "rows"), sizeBytes: usedBytesOf(lmdb.use) };
    const files = { dir, sizeBytes: () => dataFileBytes(dir) };
    const chunks = watchStream({ owner, files }, reportingDamage(frames, lmdb), () => {
      lmdb.copies.delete(chunks);
      frozen.release();
    });
    lmdb.copies.add(chunks);
    return { ...facts, chunks };
  } catch (error) {
    frozen.release();
    throw lmdb.reported(error);
  }
}

function framesOf(frozen: FrozenView, dir: string, isForMember: boolean) {
  checkMetadata(frozen.meta, dir);
  const at = readPosition(frozen.meta, dir);
  const restoreState = readRestoreState(frozen.meta);
  const { live } = restoreState;
  const partIn = (tableSet: TableSet, key: Buffer): Buffer | undefined => {
    const [row] = frozen.rows(partsOf(tableSet), { start: key, end: key });
    return row && valueIn(row.stored);
  };
  if (!isForMember && partIn(live, GATE_KEY)) throw new KvStoreError("busy", IMPORTING.message);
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
    hasSplitStrings: hasPart(SPLIT_STRINGS_KEY),
  };
  const keptParts = (rows: Iterable<Row>): Iterable<Row> => (isForMember ? rows : withoutImportRecord(rows));
  const contentOf = (tableSet: TableSet): SnapshotContent => ({
    rows: allRows(frozen, tableSet, dir),
    parts: keptParts(allRows(frozen, partsOf(tableSet), dir)),
  });
  const sendsRestoreState = isForMember && (restoreState.staged !== undefined || restoreState.replaced.length > 0);
  const ownershipJson = isForMember ? undefined : partIn(live, RECORD_KEY);
  const record = ownershipJson && recordIn(ownershipJson);
  const [physicalDb = MAIN_DB] = physicalDbs ?? [];
  if (record && physicalDb !== MAIN_DB) {
    const content = unswapped(physicalDb, () => contentOf(live).parts);
    const plainHeader = { ...header, areas: undefined, slots: slotsIn(record) };
    return { at, frames: encodeSnapshot(plainHeader, ownContent(record, content)) };
  }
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
  return { at, frames };
}

function* withoutImportRecord(parts: Iterable<Row>): Generator<Row> {
  for (const row of parts) if (!isImportRow(row.key)) yield row;
}

/** A damaged page may hide rows from LMDB's cursor, or lead it to others, without an error. */
function* allRows(frozen: FrozenView, table: TableIndex, dir: string): Generator<Row> {
  let count = 0;
  let previous: Buffer | undefined;
  for (const row of frozen.rows(table)) {
    if (previous && previous.compare(row.key) >= 0) throw corrupt(dir, "its rows are out of order");
    previous = row.key;
    count++;
    yield row;
  }
  const expected = frozen.rowCounts[table];
  if (count !== expected) throw corrupt(dir, `${count} rows can be read from a table that has ${expected}`);
}

async function* reportingDamage(
  frames: Iterable<Buffer> | AsyncIterable<Buffer>,
  lmdb: Pick<LmdbFile, "reported">,
): AsyncGenerator<Buffer> {
  try {
    yield* frames;
  } catch (error) {
    throw lmdb.reported(error);
  }
}
