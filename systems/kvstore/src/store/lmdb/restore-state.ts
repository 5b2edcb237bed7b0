/**
 * @format kvstore: The record of an unfinished restore
 * JSON in `state/` and in snapshots: the progress of a restore's upload, and the outcomes of the last finished
 * restores.
 * @since 0.4.0: `isResumable`, `isSuspended` and `mark`. Older releases ignore them, and discard the upload at the next
 * election.
 * @since 0.4.0: `unindexed`, only in `state/`, identifies uploaded keys that may be missing from the expiry index.
 * Older releases keep the field until they discard the upload.
 */
import type { TableSet } from "./lmdb-file.ts";

/** A restore whose data is still being uploaded. */
export interface PendingRestore {
  readonly id: string;
  /** The epoch of the primary to which the client is connected. */
  readonly epoch: number;
  readonly parts: number;
  /** Not kept up if it is resumable. */
  readonly keys: number;
  readonly isResumable?: true;
  /** Set once it has lost its client or its primary. It then takes no step until it is resumed. */
  readonly isSuspended?: true | undefined;
  /** The text that came with the last batch, by which a client recognises its own upload (backup/upload.ts). */
  readonly mark?: string | undefined;
  /** Not replicated: only the value in this member's file counts (deferred-index/backlog.ts). */
  readonly unindexed?: UnindexedRange | undefined;
}

/** The staged keys that the expiry index may lack: those after `after`, up to `last`. Both are in Latin-1. */
export interface UnindexedRange {
  readonly after: string;
  readonly last: string;
  /** The work to index them. */
  readonly weight: number;
}

export const withUnindexed = (state: StagedRestoreState, unindexed: UnindexedRange | undefined): StagedRestoreState =>
  state.staged ? { ...state, staged: { ...state.staged, unindexed } } : state;

/** A finished staged restore. A client that did not receive the answer can ask again. */
export interface FinishedRestore {
  readonly id: string;
  readonly keys: number;
}

/** The replicated state of restores. */
export interface StagedRestoreState {
  /** The set of LMDB tables (lmdb-file.ts) that clients read. */
  readonly live: TableSet;
  readonly staged?: PendingRestore | undefined;
  /** The most recently finished restores, the newest last. */
  readonly replaced: readonly FinishedRestore[];
}
