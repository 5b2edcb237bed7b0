/** The state of a restore that is being uploaded, and the outcome of a finished one (staged-restore.ts). */
import type { TableSet } from "./lmdb-file.ts";

/** A staged restore whose content is still being staged. */
export interface PendingRestore {
  readonly id: string;
  /** The epoch of the primary to which the client is connected. */
  readonly epoch: number;
  readonly parts: number;
  readonly keys: number;
}

/** A finished staged restore. A client that did not receive the answer can ask again. */
export interface FinishedRestore {
  readonly id: string;
  readonly keys: number;
}

/** Everything beside the rows on which all members agree. */
export interface StagedRestoreState {
  /** The set of LMDB tables (lmdb-file.ts) that clients read. */
  readonly live: TableSet;
  readonly staged?: PendingRestore | undefined;
  /** The most recent ones, the newest last. */
  readonly replaced: readonly FinishedRestore[];
}
