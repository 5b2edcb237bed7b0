/** Verifies stored states by their roots. Unlike a checksum, this also finds a row that was wrong when it was written. */
import type { Pace } from "@coracle/base/integrity";
import { EMPTY_ROOT } from "../trie/node.ts";
import { archivedVersion, blockKey, rootKey } from "./archive.ts";
import { hasRoot, isConsistent } from "./consistency.ts";
import type { DiskStorage } from "./disk.ts";
import { HistoryCursor } from "./history-cursor.ts";
import { RowCache } from "./row-cache.ts";
import type { RowKey, RowReader } from "./rows.ts";
import { isSameBlock, type Version, versionAt } from "./versions.ts";

/** A few milliseconds of work. */
const ROWS_PER_SLICE = 32;
const CACHED_ROWS = 1 << 14;
/** The first letters of the state's keys, in order. The rows of versions follow them. */
const KINDS = "acnpst";

function cached(read: RowReader["get"]): RowReader {
  const cache = new RowCache(CACHED_ROWS);
  return { get: (key) => cache.get(key, read) };
}

function requireTrue({ file }: DiskStorage, problem: string, check: () => boolean): void {
  if (!file.verify(problem, check)) throw file.damaged(problem);
}

/** Checks each row against the state that is the newest when its turn comes. Rejects with a DamageError. */
export async function verifyNewestState(disk: DiskStorage, pace: Pace): Promise<void> {
  for (let start: RowKey | undefined = ""; start !== undefined;) {
    const root = disk.versions.at(-1)?.root ?? EMPTY_ROOT;
    const keys: readonly RowKey[] = disk.keysFrom(start, ROWS_PER_SLICE + 1);
    const rows = cached(disk.getUncached);
    const isRight = (key: RowKey) => isConsistent(rows, root, key, rows.get(key));
    requireTrue(disk, "the state does not match its root", () => hasRoot(rows, root) && keys.every(isRight));
    start = keys[ROWS_PER_SLICE];
    await pace(start === undefined ? 1 : KINDS.indexOf(start[0] as string) / KINDS.length);
  }
}

/**
 * Checks the undo data and an archive's index, while nothing is written. If a state is right, then the one before it is
 * right if the rows in which they differ are.
 */
export async function verifyHistory(disk: DiskStorage, pace: Pace): Promise<void> {
  const problem = "an earlier state does not match its root";
  const { versions, archive } = disk;
  const first = versions[0]?.sequence ?? 0;
  requireTrue(disk, problem, () => versions.every(({ sequence }, index) => sequence === first + index));
  const cursor = new HistoryCursor(disk);
  for (let sequence = first + versions.length - 1; sequence > (archive?.oldest ?? first); sequence--) {
    const [before, after] = disk.file.verify(
      problem,
      () => [versionAt(disk, sequence - 1), versionAt(disk, sequence)] as [Version, Version],
    );
    const undoData = disk.file.verify(problem, () => disk.undoData(sequence));
    for (const [key, row] of undoData) {
      // A row that the block has added must exist afterwards, or else this key is damaged.
      requireTrue(disk, problem, () => (row ?? cursor.get(key)) !== undefined);
      await pace();
    }
    cursor.stepBack(undoData);
    const rows = cached((key) => cursor.get(key));
    requireTrue(disk, problem, () => hasRoot(rows, before.root) && (!archive || isArchived(disk, after)));
    for (const [key, row] of undoData) {
      requireTrue(disk, problem, () => {
        const isIndexed = !archive || sequence <= archive.indexedAfter || disk.nextIndexed(key, sequence) === sequence;
        return isIndexed && isConsistent(rows, before.root, key, row);
      });
      await pace();
    }
    await pace();
  }
}

function isArchived(disk: DiskStorage, { sequence, block, root }: Version): boolean {
  const isIndexed = (key: RowKey) => disk.nextIndexed(key, sequence) === sequence;
  return (
    isSameBlock(archivedVersion(disk, sequence).block, block) &&
    isIndexed(rootKey(root)) &&
    isIndexed(blockKey(block.hash))
  );
}
