/**
 * The index of an archive node, which makes every historical state readable at the same cost. Without an archive, a
 * reader asks each later block whether it has replaced a row. An archive has an index of pairs of a key and the
 * sequence number of a block that replaced it, so one search finds the only block that must be asked. The same index
 * finds versions by their root and by their block.
 */
import type { Bytes, Hash } from "../types.ts";
import type { UndoRow } from "./history.ts";
import { hexOf, type RowKey, type RowReader } from "./rows.ts";
import { decodeVersions, encodeVersions } from "./version-codec.ts";
import type { RowStorage, RowWriter, Version } from "./versions.ts";

export interface Archive {
  /** How many states before the newest one to keep. May be infinite. */
  readonly history: number;
  /** The sequence number of the oldest kept version. */
  readonly oldest: number;
  /**
   * The index has the rows that later versions replaced. The versions up to here were stored before the archive began;
   * they are few, and indexing them would hold up a block.
   */
  readonly indexedAfter: number;
}

/** What one new block forgets at most, beside one old block of any size. So a shorter history causes no pause. */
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
  // A program that knows no archives has ended the last one, if there was one, and has left its index.
  writer.clearIndex();
  for (const version of versions) setArchived(writer, version, true);
  return { history, oldest: versions[0]?.sequence ?? 0, indexedAfter: versions.at(-1)?.sequence ?? 0 };
}

export function setArchived(writer: RowWriter, version: Version, isKept: boolean): void {
  writer.put(versionKey(version.sequence), isKept ? encodeVersions([version]) : undefined);
  for (const key of [rootKey(version.root), blockKey(version.block.hash)])
    writer.setIndexed(key, version.sequence, isKept);
}

export function setReplacedIndexed(
  writer: RowWriter,
  sequence: number,
  rows: readonly UndoRow[],
  isKept: boolean,
): void {
  for (const [key] of rows) writer.setIndexed(key, sequence, isKept);
}

/** Forgets some of the versions that are too old. */
export function pruneArchive(writer: RowWriter, archive: Archive, newest: number): Archive {
  const end = Math.min(newest - archive.history, archive.oldest + MAX_VERSIONS);
  let { oldest } = archive;
  for (let rows = 0; oldest < end && rows < MAX_ROWS; ) {
    setArchived(writer, archivedVersion(writer, oldest++), false);
    const replaced = writer.allReplaced(oldest);
    setReplacedIndexed(writer, oldest, replaced, false);
    writer.forgetReplaced(oldest);
    rows += replaced.length;
  }
  return { ...archive, oldest };
}

/** Call this when the archive has no other versions than these. They stay readable without it. */
export function endArchive(writer: RowWriter, versions: readonly Version[]): void {
  for (const { sequence } of versions) writer.put(versionKey(sequence), undefined);
  writer.clearIndex();
}
