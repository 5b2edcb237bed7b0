/** The interface and options of the write-ahead log. */
import type { Damage, Pace } from "@coracle/base/integrity";

export interface WalOptions {
  /** Folder of the segments; created if missing. Only one process may use it at a time. */
  readonly dir: string;
  /** A segment that has reached this size is closed, and a new one begun; default 64 MiB. */
  readonly segmentBytes?: number;
  /** Longest record; default 64 MiB. */
  readonly maxRecordBytes?: number;
  /**
   * Called with true when the disk is full and appends begin to wait, and with false when it has room again and they
   * are durable.
   */
  readonly onFull?: (isFull: boolean) => void;
  /**
   * Bytes to keep free after the records, filled with zeros. If others fill the disk, this much can still be appended.
   * Default 0: only as much as speed needs.
   */
  readonly reserveBytes?: number;
  /** Interval at which a write to a full disk is retried; default 250 ms. */
  readonly retryMs?: number;
  /**
   * Whether all but the last two segments are checked when they are first read, instead of when the log is opened. For
   * logs that grow without end. A read then rejects with `corrupt` if its segment is damaged. Those segments also get a
   * coarser index in memory, so a read of one takes up to 512 KiB more from the disk. Default: false.
   */
  readonly scansLazily?: boolean;
  /**
   * Called at open if acknowledged records are missing at the end. Once it resolves, the log opens without them and
   * forgets the loss, so record it durably first. Default: the log does not open, and rejects with `corrupt`.
   */
  readonly onLostTail?: (loss: LostTail) => void | Promise<void>;
  /** Called at open before a half-written record, which was never acknowledged, is cut off after `lastIndex`. */
  readonly onTornTail?: (file: string, lastIndex: number) => void;
  /**
   * Called if the newest segment was deleted, moved or replaced while the log is open. Nothing is acknowledged until it
   * has resolved, so it must not wait for the log. `rewrite` writes the log's files anew, and may be tried again. If the
   * call rejects, the log fails. Default: the log fails with an error that `damageIn` recognizes.
   */
  readonly onMissing?: (damage: Damage, rewrite: () => Promise<void>) => void | Promise<void>;
}

/** The records after `lastIndex` are lost. They reached at least to `durableIndex`; after a power cut, maybe further. */
export interface LostTail extends Damage {
  readonly lastIndex: number;
  readonly durableIndex: number;
}

/** A log in files. */
export interface OpenWal extends Wal {
  /** The newest segment's path, if that file is no longer there. Each use asks the file system. */
  readonly missingFile?: string | undefined;
  /** Reads all records again and checks them, while appends go on. Rejects with `corrupt`. */
  scrub(pace: Pace): Promise<void>;
}

/**
 * Invariants: (1) indexes are dense: `firstIndex..lastIndex`; the log is empty if `lastIndex === firstIndex - 1`; (2)
 * unless a truncation or a reset is pending, `durableIndex <= lastIndex`, and everything up to it survives a crash; (3)
 * after an I/O error nothing more is acknowledged: every later call rejects with `WalError` `failed`; (4) a full disk
 * is not such an error for appends: they wait until it has room, or reject with `failed` if the log is closed before.
 */
export interface Wal {
  readonly firstIndex: number;
  readonly lastIndex: number;
  readonly durableIndex: number;
  /** Bytes on disk. */
  readonly sizeBytes: number;
  /**
   * Assigns the next indexes synchronously, in the order of the calls. Resolves with the last of them once all records
   * are durable. The caller must not change the bytes before that.
   */
  append(records: readonly Uint8Array[], options?: AppendOptions): Promise<number>;
  /**
   * Returns records from `from` on, durable or not: the first one whatever its size, then as many as fit into
   * `maxBytes`. Empty past the end. Rejects with `compacted` before `firstIndex`.
   */
  read(from: number, maxBytes: number): Promise<Uint8Array[]>;
  /** Drops every record after `index`; resolves once that is durable. */
  truncateAfter(index: number): Promise<void>;
  /** Drops whole segments whose records are all before `index`. `firstIndex` becomes that of the first segment kept. */
  dropBefore(index: number): Promise<void>;
  /**
   * Ends the newest segment unless it is empty, so that `dropBefore` can drop it. Each segment keeps a little room for
   * that. If the disk is too full even so, this does nothing.
   */
  roll(): Promise<void>;
  /**
   * Runs `task` while nothing else writes to the log, so that no append takes the disk space that the task frees. The
   * task must use its argument: calls on the log itself wait until it has ended. It overtakes appends that wait for
   * space. An error of the task's own does not fail the log.
   */
  exclusively(task: (log: Compactor) => Promise<void>): Promise<void>;
  /** Drops everything; the next record gets `nextIndex`. */
  reset(nextIndex: number): Promise<void>;
  /** From now on, a full disk fails the log. For callers that wait for their writes before they call `close`. */
  stopRetrying(): void;
  close(): Promise<void>;
}

/** The operations that shorten a log. */
export type Compactor = Pick<Wal, "roll" | "dropBefore">;

export interface AppendOptions {
  /**
   * Lets an idle log start the write within the call, so that the disk works while the caller computes. By default, it
   * waits for the next microtask, so that further appends can share the write.
   */
  readonly startsNow?: boolean;
}
