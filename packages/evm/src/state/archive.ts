/**
 * The index of an archive node, which reads every historical state at the same cost. A version is the state after one
 * block, and its undo data has the old values of the rows that the block changed (see versions.ts). Without an index, a
 * historical read searches the undo data of each later version. The index holds (row key, sequence number) for every
 * change, so one seek finds the right version. It also finds versions by state root and by block hash.
 *
 * @format mezo and mojave: An archive of old states, in `state/`
 * The table `index`, the rows `v`, and 24 bytes after the list of versions. A node writes them to keep more than 1,024
 * states. A sequencer of mojave also writes them if its `--batch_time` is longer than 278 blocks.
 * @since 0.1.0: the archive. Older releases see only the last 16 states, and abandon the archive without freeing its
 * space. A newer release then starts a new archive.
 */
import type { Bytes, Hash } from "../types.ts";
import { hexOf, type RowKey, type RowReader } from "./rows.ts";
import type { UndoRow } from "./undo-data.ts";
import { decodeVersions, encodeVersions } from "./version-codec.ts";
import type { RowStorage, RowWriter, Version } from "./versions.ts";

export interface Archive {
  /** How many states before the newest one to keep. May be infinite. */
  readonly history: number;
  /** The sequence number of the oldest kept version. */
  readonly oldest: number;
  /**
   * Only the changes of later versions are indexed. Those up to here predate the archive: they are few, and indexing
   * them would delay a block.
   */
  readonly indexedAfter: number;
}

/** Limits per call of `pruneArchive`, so that shortening the history is spread over many blocks. */
const MAX_VERSIONS = 32;
const MAX_ROWS = 10_000;

const versionKey = (sequence: number): RowKey => `v${sequence.toString(16).padStart(12, "0")}`;
export const rootKey = (root: Hash): RowKey => `r${hexOf(root)}`;
export const blockKey = (hash: Hash): RowKey => `b${hexOf(hash)}`;

/** The version must be in the archive. */
export const archivedVersion = (rows: RowReader, sequence: number): Version =>
  decodeVersions(rows.get(versionKey(sequence)) as Bytes)[0] as Version;

/** Yields the archived versions that have this `rootKey` or `blockKey`, oldest first. */
export function* archivedVersions(backend: RowStorage, key: RowKey): Generator<Version> {
  if (!backend.archive) return;
  for (let at = backend.nextIndexed(key, 0); at !== undefined; at = backend.nextIndexed(key, at + 1))
    yield archivedVersion(backend, at);
}

/** Begins an archive with the versions that are kept so far. */
export function beginArchive(writer: RowWriter, versions: readonly Version[], history: number): Archive {
  // A release without archive support may have ended an earlier archive, and left its index behind.
  writer.clearIndex();
  for (const version of versions) setArchived(writer, version, true);
  return { history, oldest: versions[0]?.sequence ?? 0, indexedAfter: versions.at(-1)?.sequence ?? 0 };
}

export function setArchived(writer: RowWriter, version: Version, isKept: boolean): void {
  writer.put(versionKey(version.sequence), isKept ? encodeVersions([version]) : undefined);
  for (const key of [rootKey(version.root), blockKey(version.block.hash)])
    writer.setIndexed(key, version.sequence, isKept);
}

export function setUndoDataIndexed(
  writer: RowWriter,
  sequence: number,
  rows: readonly UndoRow[],
  isKept: boolean,
): void {
  for (const [key] of rows) writer.setIndexed(key, sequence, isKept);
}

/** Deletes a bounded number of versions that are older than the history. */
export function pruneArchive(writer: RowWriter, archive: Archive, newest: number): Archive {
  const end = Math.min(newest - archive.history, archive.oldest + MAX_VERSIONS);
  let { oldest } = archive;
  for (let rows = 0; oldest < end && rows < MAX_ROWS;) {
    setArchived(writer, archivedVersion(writer, oldest++), false);
    const undoData = writer.getUndoData(oldest);
    setUndoDataIndexed(writer, oldest, undoData, false);
    writer.deleteUndoData(oldest);
    rows += undoData.length;
  }
  return { ...archive, oldest };
}

/** Drops the index of the versions `oldest` to `newest`, which are all. Listed ones stay readable without it. */
export function endArchive(writer: RowWriter, oldest: number, newest: number): void {
  for (let sequence = oldest; sequence <= newest; sequence++) writer.put(versionKey(sequence), undefined);
  writer.clearIndex();
}
