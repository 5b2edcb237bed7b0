/** The interface to the store that gRPC, HTTP and the command line share. */
import type { AuthInfo } from "../accounts/access.ts";
import type { WhitewaterError } from "../errors.ts";
import type { LazyList } from "../proto/chunked.ts";
import type {
  Compare,
  DeleteRangeRequest,
  KeyValue,
  PutRequest,
  RangeRequest,
  RequestOp,
  TxnRequest,
} from "../proto/kv.ts";
import type { Draft } from "../proto/message.ts";
import type { Alarm, DeleteRangeResult, Header, PutResult, RangeResult, TxnResult } from "../store/results.ts";
import type { BeginRequest, FinishedRestore, FinishRequest, Part } from "../store/staged-restore.ts";
import type { Backup, BackupFormat } from "./backup.ts";

export type { Compare, KeyValue, RequestOp };

export interface LeaseResult {
  readonly header: Header;
  readonly id: bigint;
  readonly ttl: number;
}

export interface LeaseTimeToLive extends LeaseResult {
  readonly grantedTtl: number;
  readonly keys: readonly string[];
}

export interface WatchOptions {
  readonly key: string;
  /** The end of the range, as in a read: empty for one key, `\0` for everything from `key` on. */
  readonly rangeEnd?: string;
  /** The first revision to report; 0 or undefined: from now on. */
  readonly startRevision?: number;
  readonly noPut?: boolean;
  readonly noDelete?: boolean;
  readonly prevKv?: boolean;
}

/** Watches with the same options share one event object for a change. */
export interface WatchEvent {
  readonly type: "put" | "delete";
  readonly kv: KeyValue;
  readonly prevKv?: KeyValue | undefined;
}

/** Receives the events of a watch. A batch contains whole revisions, in order. */
export interface WatchSink {
  /**
   * Returns false if it wants no more for now. Then nothing is sent and nothing queued until `Watcher.resume`, and what
   * happened meanwhile is read from the store's history.
   */
  events(events: readonly WatchEvent[], revision: number): boolean;
  /** Like `events`, for one revision with very many changes. Without this method, they are collected for `events`. */
  readonly manyEvents?: ((events: LazyList<WatchEvent>, revision: number) => boolean) | undefined;
  /** The watch has ended, because the history before `compactRevision` is gone and events would be missing. */
  compacted(compactRevision: number): void;
  /** The watch has ended, because the caller lost the right to read the range, or the store was closed. */
  refused?(error: WhitewaterError): void;
}

export interface Watcher {
  resume(): void;
  /** Whether all events up to the store's present revision have been sent. */
  isCurrent(): boolean;
  cancel(): void;
}

export interface KvStatus {
  readonly revision: number;
  readonly compactRevision: number;
  readonly keys: number;
  readonly leases: number;
  readonly watchers: number;
  /** Length of the keys that all watches name. */
  readonly watchedBytes: number;
  /** Bytes that count towards the quota: keys, values, and 64 bytes for each revision kept. */
  readonly sizeBytes: number;
  readonly quotaBytes: number;
  /** The fraction of its memory limit that the store uses. At 1, writes are refused as at the quota. */
  readonly memoryShare: number;
}

/**
 * Replaces the whole content of the store. The new content is sent in parts, which stay invisible until they take
 * effect in one step, or not at all. There is only one restore at a time: `begin` cancels an earlier one. Every
 * call except `begin` may be repeated at any member until its outcome is known.
 */
export interface StagedRestores {
  /** Longest part that is accepted. */
  readonly partBytes: number;
  /** Resolves with the restore's id. A full backup has revisions and leases; otherwise parts are keys and values. */
  begin(signal?: AbortSignal, isFullBackup?: boolean, request?: Partial<BeginRequest>): Promise<string>;
  /** Resolves with the number of parts received. */
  add(part: Part, signal?: AbortSignal): Promise<number>;
  finish(finish: FinishRequest, signal?: AbortSignal): Promise<FinishedRestore>;
  drop(id: string, signal?: AbortSignal): Promise<void>;
}

/**
 * Requests have the same fields as in etcd, and each may be left out. Keys are strings with one character per byte
 * (`keyOf` makes them from text). Rejects only with WhitewaterError, whose codes are the keys of `refusals`;
 * RaftError's `indeterminate` becomes the code `timeout`. `authInfo` is the sender of a request, whose rights the log
 * checks once authentication is on.
 */
export interface Kv {
  /** Linearizable unless `serializable`. */
  range(request: Draft<RangeRequest>, signal?: AbortSignal, encoded?: Uint8Array): Promise<RangeResult>;
  /**
   * Reads the beginning of a range, as much as one message should hold, but at least one key. `more` says whether there
   * are further keys, and `count` only counts those in the answer. Sort order and filters are ignored.
   */
  rangePart(request: RangeRequest, signal?: AbortSignal): Promise<RangeResult>;
  /** `encoded` is the received bytes that `request` was decoded from. It spares encoding it again for the log. */
  put(request: Draft<PutRequest>, signal?: AbortSignal, encoded?: Uint8Array, authInfo?: AuthInfo): Promise<PutResult>;
  deleteRange(
    request: Draft<DeleteRangeRequest>,
    signal?: AbortSignal,
    encoded?: Uint8Array,
    authInfo?: AuthInfo,
  ): Promise<DeleteRangeResult>;
  txn(request: Draft<TxnRequest>, signal?: AbortSignal, encoded?: Uint8Array, authInfo?: AuthInfo): Promise<TxnResult>;
  compact(revision: number, signal?: AbortSignal): Promise<Header>;
  /** If `id` is 0n or undefined, an id is chosen here. The granted TTL is at least 2 s. */
  leaseGrant(
    request: { readonly ttl: number; readonly id?: bigint },
    signal?: AbortSignal,
    authInfo?: AuthInfo,
  ): Promise<LeaseResult>;
  leaseRevoke(id: bigint, signal?: AbortSignal, authInfo?: AuthInfo): Promise<Header>;
  /** A `ttl` of 0 means that there is no such lease. */
  leaseKeepAlive(id: bigint, signal?: AbortSignal): Promise<LeaseResult>;
  /** A `ttl` of -1 means that there is no such lease. */
  leaseTimeToLive(id: bigint, withKeys: boolean, signal?: AbortSignal): Promise<LeaseTimeToLive>;
  leases(signal?: AbortSignal): Promise<{ readonly header: Header; readonly ids: readonly bigint[] }>;
  /** Throws if a watch of this range would be refused. */
  checkWatch(range: Pick<WatchOptions, "key" | "rangeEnd">): void;
  /** Throws like `checkWatch`. A watch may start at a future revision, so `future-revision` is never thrown. */
  watch(options: WatchOptions, sink: WatchSink): Watcher;
  alarms(): readonly Alarm[];
  setAlarm(alarm: Alarm, isActive: boolean, signal?: AbortSignal): Promise<readonly Alarm[]>;
  /** Hashes what is visible at `revision` (0: now) and the history since the last compaction. Equal on all members. */
  hash(
    revision: number,
  ): Promise<{ readonly hash: number; readonly revision: number; readonly compactRevision: number }>;
  /** A full backup, by default in etcd's format. `whitewater snapshot restore` reads it as a file. */
  snapshot(format?: BackupFormat): Backup;
  readonly restores: StagedRestores & { /** Call `tick` a few times a second. */ tick(): void };
  /**
   * Pins old revisions while a large response is being sent; the returned function unpins them. `drop` is called if the
   * store needs that memory first, and must abort the response.
   */
  readonly pinRevisions: (drop: () => void) => () => void;
  /** Resolves once the memory of compacted revisions is free. */
  waitForReclaim(): Promise<void>;
  status(): KvStatus;
  /** Stops the leases' clocks and all watches. Idempotent. */
  stop(): void;
}
