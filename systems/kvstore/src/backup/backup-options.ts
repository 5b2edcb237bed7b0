/** The options of `kvstore backup`, and the snapshot that it writes to a file. */

import type { Target } from "../client/client.ts";
import type { RdbTarget } from "../rdb/writer.ts";
import type { SlotRanges } from "../shards/slot.ts";
import type { BackupFormat, BackupKind } from "./backup-file.ts";

export interface BackupOptions {
  readonly target: Target;
  readonly dir: string;
  /** How many backups to keep, including this one. */
  readonly keep: number;
  /**
   * Lets this backup be removed before its time, if a later one needs the room. And lets it remove such backups itself,
   * but never one of the newest `minKeep`. Default: none is removed early.
   */
  readonly minKeep?: number | undefined;
  /** Copy an in-sync replica, so that the primary has no extra load. `target.host` must then stand for all members. */
  readonly fromReplica?: boolean;
  /** With shards: go on without the slots that no reachable shard has. Such a backup is of the kind `incomplete`. */
  readonly allowMissingSlots?: boolean;
  /** `rdb` makes a dump for Redis. Default: `kvstore`. */
  readonly format?: BackupFormat;
  /** Which servers a dump is for. */
  readonly rdbFor?: RdbTarget | undefined;
  /** Default `kvstore`. */
  readonly kind?: BackupKind;
  readonly now?: Date;
  /** Called with the size of each chunk that a member sends. */
  readonly onBytes?: (count: number) => void;
}

/** All data, in the format of store/snapshot.ts. */
export interface Snapshot extends AsyncDisposable {
  readonly epoch: number;
  readonly index: number;
  readonly from: string;
  readonly missing: SlotRanges;
  readonly chunks: AsyncIterable<Buffer>;
}
