/**
 * Installs another member's snapshot in place of the data in LMDB. A flag stays set from the first change to the last,
 * so that an interrupted installation leaves an empty store and not half of one.
 */
import type { Position } from "@coracle/lease-log";
import { diskFull } from "./disk.ts";
import {
  type Features,
  isRestoring,
  markRestoring,
  unmarkRestoring,
  writePosition,
  writeRestoreState,
  writeTime,
} from "./facts.ts";
import type { Row } from "./keyspace.ts";
import type { StagedRestoreState } from "./restore-state.ts";
import { decodeSnapshot, type SnapshotPart } from "./snapshot.ts";
import { otherBank } from "./staged-restore.ts";
import { type Bank, partsOf, type Slot, type Tree } from "./tree.ts";
import { renew, type Spaces } from "./tree-keyspace.ts";

/**
 * Resolves with the time of the last entry in the snapshot. Rejects with `bad-snapshot` or `disk-full`, and then leaves
 * the store empty. The store's metadata (facts.ts) says which tables are live afterwards. Nothing else may write to
 * LMDB meanwhile.
 */
export async function restoreTree(
  tree: Tree,
  spaces: Spaces,
  at: Position,
  chunks: AsyncIterable<Uint8Array>,
  dir: string,
): Promise<number> {
  let timeMs = 0;
  let replacement = NONE;
  let features: Features = "none";
  empty(tree, spaces, markRestoring);
  try {
    for await (const part of decodeSnapshot(chunks)) {
      if ("header" in part) {
        ({ timeMs, replacement = NONE } = part.header);
        if (part.header.hasShardsFormat) features = "shards";
        else if (part.header.areas) features = "databases";
      } else if (tree.isFull) throw diskFull(dir);
      else {
        if (features === "none" && ("parts" in part || "stagedParts" in part)) features = "collections";
        tree.transact(() => putAll(spaces, replacement.live, part));
      }
    }
  } catch (error) {
    empty(tree, spaces, unmarkRestoring);
    throw error;
  } finally {
    renew(spaces);
  }
  tree.transact(() => {
    writePosition(tree.facts, at, replacement.live, features);
    writeTime(tree.facts, timeMs);
    writeRestoreState(tree.facts, replacement);
    unmarkRestoring(tree.facts);
  });
  await tree.flush();
  return timeMs;
}

/** Empties the store if a restore was interrupted. Returns whether one was. Call this once the store is open. */
export function finishCutOffRestore(tree: Tree, spaces: Spaces): boolean {
  if (!isRestoring(tree.facts)) return false;
  empty(tree, spaces, unmarkRestoring);
  return true;
}

const NONE: StagedRestoreState = { live: 0, replaced: [] };

function empty(tree: Tree, spaces: Spaces, setMark: (facts: Tree["facts"]) => void): void {
  tree.transact(() => {
    for (const space of spaces) space.clear();
    writePosition(tree.facts, { epoch: 0, index: 0 }, NONE.live, "none");
    writeRestoreState(tree.facts, NONE);
    writeTime(tree.facts, 0);
    setMark(tree.facts);
  });
}

function putAll(spaces: Spaces, live: Bank, part: Exclude<SnapshotPart, { readonly header: unknown }>): void {
  const put = (slot: Slot, rows: readonly Row[]): void => {
    for (const { key, stored } of rows) spaces[slot].put(key, stored);
  };
  if ("rows" in part) put(live, part.rows);
  else if ("parts" in part) put(partsOf(live), part.parts);
  else if ("staged" in part) put(otherBank(live), part.staged);
  else put(partsOf(otherBank(live)), part.stagedParts);
}
