/**
 * Installs another member's snapshot in place of the data in LMDB. A flag stays set from the first change to the last,
 * so that an interrupted installation leaves an empty store and not half of one.
 */

import type { Entry, Position } from "@coracle/lease-log";
import { KvStoreError } from "../../errors.ts";
import type { Row } from "../keyspace.ts";
import { corrupt } from "../lmdb/damage.ts";
import { diskFull } from "../lmdb/disk-errors.ts";
import { type LmdbFile, partsOf, type TableIndex, type TableSet } from "../lmdb/lmdb-file.ts";
import { type LmdbTables, renew } from "../lmdb/lmdb-table.ts";
import { type StagedRestoreState, withUnindexed } from "../lmdb/restore-state.ts";
import { otherTableSet } from "../lmdb/table-names.ts";
import { type FormatFeatures, isRestoring, markRestoring, unmarkRestoring, writeMetadata } from "../meta-table.ts";
import { isPageCopy } from "../page-copy/pieces.ts";
import { decodeSnapshot, type SnapshotPart } from "../snapshot.ts";
import type { StoreParts } from "../writer/compaction.ts";
import { installPages } from "./file-swap.ts";

/**
 * Takes pages or rows. Rejects with `bad-snapshot` or `disk-full`, and then leaves the store empty. The store's metadata
 * (meta-table.ts) says which tables are live afterwards. Nothing else may write to LMDB meanwhile.
 */
export async function installSnapshot(
  store: StoreParts,
  at: Position,
  chunks: AsyncIterable<Uint8Array>,
): Promise<void> {
  const { lmdb, tables } = store;
  const source = withoutEmpty(chunks);
  wipe(lmdb, tables, markRestoring);
  try {
    const first = await source.next();
    await (isPageCopy(first.value?.[0]) ? installPages : installRows)(store, at, beginningWith(first, source));
  } catch (error) {
    wipe(lmdb, tables, unmarkRestoring);
    throw error;
  } finally {
    await source.return(undefined);
    renew(tables);
  }
}

async function* withoutEmpty(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  for await (const chunk of chunks) if (chunk.length > 0) yield chunk;
}

async function* beginningWith<T>(first: IteratorResult<T>, rest: AsyncIterator<T>): AsyncGenerator<T> {
  for (let next = first; !next.done; next = await rest.next()) yield next.value;
}

async function installRows(
  { lmdb, tables, dir }: StoreParts,
  at: Position,
  chunks: AsyncIterable<Uint8Array>,
): Promise<void> {
  let timeMs = 0;
  let restoreState = NO_RESTORES;
  let features: FormatFeatures = "none";
  for await (const part of decodeSnapshot(chunks)) {
    if ("header" in part) {
      ({ timeMs, replacement: restoreState = NO_RESTORES } = part.header);
      if (part.header.hasSplitStrings) features = "splitStrings";
      else if (part.header.hasShardsFormat) features = "shards";
      else if (part.header.areas) features = "databases";
    } else if (lmdb.isFull) throw diskFull(dir);
    else {
      if (features === "none" && ("parts" in part || "stagedParts" in part)) features = "collections";
      lmdb.transact(() => putAll(tables, restoreState.live, part));
    }
  }
  lmdb.transact(() => {
    writeMetadata(lmdb.meta, { position: at, timeMs, restoreState: withUnindexed(restoreState, undefined), features });
    unmarkRestoring(lmdb.meta);
  });
  await lmdb.flush();
}

/** Empties the store if a restore was interrupted. Returns whether one was. Call this once the store is open. */
export function clearInterruptedRestore(lmdb: LmdbFile, tables: LmdbTables): boolean {
  if (!isRestoring(lmdb.meta)) return false;
  wipe(lmdb, tables, unmarkRestoring);
  return true;
}

/**
 * Throws unless `entry` completes the one that is partly spilled to LMDB, whose changes can't be undone. An operator may
 * have skipped it, which empties it. Or, in async mode, a failover has lost it.
 */
export function checkResumable(lmdb: LmdbFile, dir: string, spilled: Position, entry: Entry): void {
  if (spilled.epoch === entry.epoch && spilled.index === entry.index) {
    if (entry.command.length > 0) return;
    throw corrupt(dir, "it has a part of a log entry that was skipped");
  }
  lmdb.transact(() => markRestoring(lmdb.meta));
  throw new KvStoreError(
    "failed",
    "The data has a part of a write that was lost in a failover. Restart this member: it then copies the data again.",
  );
}

const NO_RESTORES: StagedRestoreState = { live: 0, replaced: [] };

function wipe(lmdb: LmdbFile, tables: LmdbTables, updateRestoringFlag: (meta: LmdbFile["meta"]) => void): void {
  lmdb.transact(() => {
    for (const table of tables) table.clear();
    writeMetadata(lmdb.meta, {
      position: { epoch: 0, index: 0 },
      timeMs: 0,
      restoreState: NO_RESTORES,
      features: "none",
    });
    updateRestoringFlag(lmdb.meta);
  });
}

function putAll(tables: LmdbTables, live: TableSet, part: Exclude<SnapshotPart, { readonly header: unknown }>): void {
  const put = (tableIndex: TableIndex, rows: readonly Row[]): void => {
    for (const { key, stored } of rows) tables[tableIndex].put(key, stored);
  };
  if ("rows" in part) put(live, part.rows);
  else if ("parts" in part) put(partsOf(live), part.parts);
  else if ("staged" in part) put(otherTableSet(live), part.staged);
  else put(partsOf(otherTableSet(live)), part.stagedParts);
}
