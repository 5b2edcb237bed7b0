/** The interface of the store: Raft's state machine, plus reads, statistics and subscriptions. */
import type { StateMachine } from "@coracle/raft";
import type { Accounts } from "../accounts/accounts.ts";
import type { AccountEvents } from "../accounts/changes.ts";
import type { RangeRequest, TxnRequest } from "../proto/kv.ts";
import type { LeaseEvents } from "./apply.ts";
import type { Footprint } from "./footprint.ts";
import type { Changes } from "./history.ts";
import type { Lease } from "./leases.ts";
import type { MassChanges } from "./mass-changes.ts";
import type { Alarm, RangeResult, TxnResult } from "./results.ts";
import type { CapturedState } from "./snapshot.ts";
import type { StagedRestore } from "./staged-restore.ts";
import type { State } from "./state.ts";
import type { KeyVersion } from "./version.ts";

export interface StoreListener extends LeaseEvents {
  /** The changes of one or more whole revisions, in order. */
  changed(versions: readonly KeyVersion[]): void;
  /** The whole state was replaced: by a later one of the same history, or by a backup. */
  restored(isBackup?: boolean): void;
  /** An entry has changed `closedReason`. */
  closedChanged?(): void;
}

export type LocalBackup = Pick<StagedRestore, "keys" | "rowCount" | "metadata">;

/**
 * Reads use this member's state at the moment when they begin. They return promises if they take long. They throw or
 * reject with Refused.
 */
export interface Store extends StateMachine {
  readonly revision: number;
  /** -1 if the store was never compacted. */
  readonly compactRevision: number;
  readonly liveKeys: number;
  /** Number of deletions in the history. */
  readonly tombstones: number;
  readonly sizeBytes: number;
  /** The memory that keys and leases take, without `stagedRestore`. */
  readonly footprint: Footprint;
  /** The total of all memory ever freed. Readers that still refer to old revisions may keep some of it in use. */
  readonly freed: Footprint;
  /** Whether compacted revisions are still being freed. */
  readonly isReclaiming: boolean;
  /** Whether the keys were freed to make room for a snapshot or a backup. Reads wait meanwhile, and there is no `history`. */
  readonly isLoading: boolean;
  /** An upper bound for the keys that a read of this range looks at. */
  maxKeysIn(key: string, rangeEnd: string): number;
  /** Length of the key's present value; 0 if there is no such key. */
  valueBytesOf(key: string): number;
  /** The leases whose keys a restore has changed, until they have ended. */
  readonly staleLeases: ReadonlySet<bigint>;
  /** The restore whose parts are being collected. */
  readonly stagedRestore: StagedRestore | undefined;
  /** Whether a restore has ever replaced its content. */
  readonly isRestored: boolean;
  readonly lastRestoreId: string | undefined;
  /** Set while the store serves no clients, because a standby has taken over. Entries that would change it are refused. */
  readonly closedReason: string | undefined;
  readonly agentNote?: string | undefined;
  /** Gives a restore with `isLocal` its content. Returns the new `stagedRestore`; undefined if `begun` is no longer that. */
  stageLocally(begun: StagedRestore, content: LocalBackup): StagedRestore | undefined;
  readonly massChanges: Pick<MassChanges, "between">;
  /** A snapshot of only what readers can see. */
  backup(): AsyncIterable<Uint8Array>;
  /** The same content, to be written in another format. */
  capture(): CapturedState;
  /** Gives up its state, and is empty afterwards. Only for a store outside a Raft group, after `waitForReclaim`. */
  handOver(): State;
  range(request: RangeRequest): RangeResult | Promise<RangeResult>;
  /** Reads the first keys of a range, as many as one streamed message should hold. */
  rangePart(request: RangeRequest): RangeResult | Promise<RangeResult>;
  /** Runs a transaction that only reads. */
  readTxn(request: TxnRequest): TxnResult | Promise<TxnResult>;
  /** About `limit` changes from `revision` on. Stops before a revision with more than `maxPerRevision` changes. */
  history(revision: number, limit: number, maxPerRevision?: number): Changes;
  lease(id: bigint): Lease | undefined;
  leases(): Iterable<Lease>;
  readonly leaseCount: number;
  alarms(): readonly Alarm[];
  /** The present users and roles. This is another object after a snapshot was restored. */
  readonly accounts: Accounts;
  /** The listener is called while an entry is being applied, when `applied()` is still the previous index. */
  subscribeToAccounts(listener: AccountEvents): () => void;
  /** etcd's `HashKV` at `revision`; 0 means the current one. */
  hash(revision: number): number | Promise<number>;
  /** Resolves when no command is half applied. Leases are not versioned, so their readers must wait for this. */
  waitForApply(): Promise<void>;
  /** Whether a command is half applied now. The next may have begun by the time that `waitForApply` resolves. */
  readonly isApplying?: boolean;
  subscribe(listener: StoreListener): () => void;
  /** After a compaction, the memory of old revisions is freed in small steps. Resolves when that is done. */
  waitForReclaim(): Promise<void>;
  /** Calls the listener when a compaction or a restore has added to `freed`. Returns a function that unsubscribes. */
  subscribeToFreed(listener: () => void): () => void;
}
