/** The contract of the replicated log: what an application supplies, and what it gets. */

import type { Lineage } from "@coracle/base/history";
import type { Pace, PartDigest } from "@coracle/base/integrity";
import type { SlowMember } from "@coracle/base/slow-members";
import type { LeaseLogError } from "./errors.ts";

/** Position of an entry. Epochs come from the Lease, indexes are dense from 1. Ordered by epoch, then index. */
export interface Position {
  readonly epoch: number;
  readonly index: number;
}

export interface Entry extends Position {
  /** What the system proposed; empty for the entry that opens an epoch, and for one that an operator has skipped. */
  readonly command: Uint8Array;
}

/**
 * The system's state, fed with committed entries in order. The log calls one method at a time, with one exception:
 * `apply` and `snapshot` may be called while a `flush` is under way. Invariant: the state depends only on the entries
 * up to `applied`. So commands are deterministic, and carry any time or randomness that they need.
 */
export interface StateMachine {
  /**
   * The last entry whose effect is in the state; {0,0} if it is empty. After a crash it may be any earlier entry, back
   * to that of the last `flush` (or {0,0} if a `restore` was interrupted). The log applies the entries after it again.
   */
  applied(): Position;
  /**
   * Applies entries in order, and returns one result per entry, which goes to its proposer. Report a bad command in its
   * result. Throw only for an entry whose meaning this program can't know: the log then takes no further part, because
   * this member's data would differ from the others'.
   */
  apply(entries: readonly Entry[]): readonly unknown[];
  /**
   * Undefined, unless so much waits for the disk that no more should be applied. Then a promise that settles once some
   * of it is written. Asked before each entry, except on a primary for those of its own epoch, so it must be cheap.
   */
  backpressure?(): Promise<unknown> | undefined;
  /**
   * For how long it has been writing to the log's disk; 0 if it is not. A member's own long write delays its syncs, which
   * must not be taken for a slow disk.
   */
  readonly busyWritingMs?: number;
  /** About how much the state takes on disk. If the log is larger, an empty member gets a snapshot. Must be cheap. */
  sizeBytes?(): number;
  /** Set if a copy costs far less than a replay. An empty member then gets one unless the log is very short. */
  readonly prefersSnapshot?: boolean;
  /**
   * A consistent copy of the state, taken while writes go on. `at` is the last entry that it includes. The caller
   * drains or destroys the stream. `sizeBytes` is about how much the state takes on disk. `owner` is for the log.
   * `format` is the receiver's `snapshotFormat`: the copy must have that format, or an older one.
   */
  snapshot(
    owner?: string,
    format?: number,
  ): Promise<{
    readonly at: Position;
    readonly chunks: AsyncIterable<Uint8Array>;
    readonly sizeBytes?: number;
    /** About how much the chunks have, for the receiver's progress. Default: `sizeBytes`. */
    readonly streamBytes?: number;
  }>;
  /** The newest format that `restore` takes; default 0. It must take all older ones too, and tell them apart. */
  readonly snapshotFormat?: number;
  /** Replaces the whole state. After a crash in the middle, the state must count as empty: `applied()` is {0,0}. */
  restore(at: Position, chunks: AsyncIterable<Uint8Array>): Promise<void>;
  /** Makes everything applied durable, so that the log before it can be dropped. */
  flush(): Promise<void>;
  /**
   * The digest of a few milliseconds' worth of the logical content, from `cursor` on (undefined: the beginning). It must
   * read the state, or pin its version, before it returns. Undefined if it can't tell now. May be called during a
   * `flush` or `snapshot`. Without this method, members are not compared.
   */
  digest?(cursor: string | undefined): PartDigest | undefined | Promise<PartDigest | undefined>;
  /** Only members with the same version are compared; default 0. */
  readonly digestVersion?: number;
  /**
   * Checks the state's files while everything else goes on, another scrub included. Rejects with an error that
   * `damageIn` recognizes if they are damaged. Before a `restore`, `pace` rejects and the scrub is awaited.
   */
  scrub?(pace: Pace): Promise<void>;
}

/** Wall-clock time that one member's wrong clock does not move. It may step back. */
export interface ClusterTime {
  /** Milliseconds since 1970; a whole number. */
  readonly nowMs: number;
  /** Whether a majority of the clocks heard, and at least two, have agreed on this time to within a second. */
  readonly isConfirmed: boolean;
  /** How many other members' clocks were heard lately. */
  readonly witnesses: number;
}

/**
 * Precomputes ("prepares") the effect of an entry that is slow to apply ("long"), off a replica's event loop. Preparing
 * changes no state, and `apply` must have the same result without it: the log may apply an entry unprepared, even while
 * `prepare` is under way.
 */
export interface LongEntryPreparer {
  /** Asked for every entry, so it must be cheap. */
  isLong(command: Uint8Array): boolean;
  /** Called once the entries before it are applied. The log applies it when this settles, in either way. */
  prepare(command: Uint8Array): Promise<void>;
  /** Called if the log can't wait for the preparation, before it applies the entry without it. */
  cancel?(): void;
}

/** One term of leadership; `@coracle/pod`'s Term satisfies it. */
export interface LeaderTerm {
  readonly epoch: number;
  readonly signal: AbortSignal;
  isValid(): boolean;
  /** Milliseconds left; 0 once the term is over. */
  remainingMs(): number;
}

/** The Lease as last observed; `@coracle/pod`'s LeaseRecord satisfies it. */
export interface ObservedLease {
  readonly holder: string | undefined;
  readonly epoch: number;
  /** Grows with each write of the Lease in an epoch, to reveal a rollback. Omit it where none can happen. */
  readonly renewal?: number | undefined;
  /** Whether the object was made from a saved Lease. The volumes may then be snapshots of different moments. */
  readonly isCopy?: boolean | undefined;
  readonly annotations: Readonly<Record<string, string>>;
}

export interface LeaseRef {
  readonly name: string;
  readonly namespace?: string | undefined;
}

/** Whether a member may take the Lease: with these annotations and an epoch above this one, or why it abstains. */
export type Candidacy =
  | { readonly annotations?: Readonly<Record<string, string | null>>; readonly epochAbove?: number }
  /** `retryMs`: asking again this soon may help. */
  | { readonly abstain: string; readonly retryMs?: number };

/** With fast failover, a Lease may be taken before it ends. */
export interface EarlyTakeoverRules {
  /** Whether the Lease, as it was just read, may be taken from its holder now. `candidacy` is still asked, too. */
  mayTake(record: ObservedLease): boolean;
  /**
   * Asked by a holder that finds the Lease rolled back: whether nobody can have taken the Lease since the holder sent
   * its last write, `sinceMs` ago.
   */
  isUndisputed(sinceMs: number): boolean;
}

/**
 * The leader election. `@coracle/pod`'s Election satisfies it; the simulator has its own. The election asks
 * `ReplicatedLog.candidacy(record)` before it takes the Lease and writes the annotations that come back in the same
 * PUT.
 */
export interface LeaderElection {
  readonly observed: ObservedLease | undefined;
  readonly term: LeaderTerm | undefined;
  /** Which Lease this is, for the kubectl commands in messages. */
  readonly leaseRef?: LeaseRef | undefined;
  /** The clock that terms are measured by, in milliseconds. The log then uses it, too. */
  now?(): number;
  stepDown(reason: string, handTo?: string): Promise<void>;
  annotate(
    change: (annotations: Readonly<Record<string, string>>) => Readonly<Record<string, string | null>>,
  ): Promise<ObservedLease>;
  /** Reads the Lease now, and follows these rules from then on. Fast failover requires this method. */
  takeEarly?(rules: EarlyTakeoverRules): void;
  subscribe(
    listener: (state: { readonly observed: ObservedLease | undefined; readonly term: LeaderTerm | undefined }) => void,
  ): () => void;
}

export type ReplicationMode = "async" | "sync";
export type Role = "primary" | "replica";

export interface LogStatus {
  readonly id: string;
  readonly role: Role;
  /** The primary's id as far as known. */
  readonly primary: string | undefined;
  readonly epoch: number;
  readonly mode: ReplicationMode;
  /** The first entry that the log still holds. A replica that lacks earlier ones needs a snapshot. Since 0.3.0. */
  readonly firstIndex?: number;
  readonly last: Position;
  /** After it, the log has only the empty entries with which primaries open their epochs. Since 0.4.0. */
  readonly lastProposedIndex?: number;
  readonly commitIndex: number;
  readonly applied: Position;
  readonly inSync: readonly string[];
  /** What the primary knows of each replica; empty on a replica. */
  readonly replicas: readonly {
    readonly id: string;
    readonly state: "connecting" | "snapshot" | "streaming";
    readonly durableIndex: number;
    /** Whether its disk is full. */
    readonly isFull: boolean;
    /** Its `ReplicatedLogOptions.commandsVersion`; 0 if it has not reported one. */
    readonly commandsVersion: number;
    readonly lagEntries: number;
    readonly lagBytes: number;
    /** Milliseconds since this replica was last known to hold everything; 0 if it does. */
    readonly lagMs: number;
  }[];
  /** On a replica: milliseconds since the primary last confirmed this state as current; Infinity when never. */
  readonly staleMs: number;
  /** Why writes are refused now; undefined if they are not. */
  readonly blocked: string | undefined;
  /** Why this member does not take the Lease although it follows no primary. Meant for people to read. */
  readonly abstention?: string | undefined;
  /** While it follows no primary: whether its disk has none of the data that the Lease names, or may lack some. */
  readonly lostData?: "all" | "some" | undefined;
  /** After a start with a copied, old or missing Lease: the members whose data it waits for. Since 0.4.0. */
  readonly awaits?: readonly string[] | undefined;
  /** Set while it has only what `beginLog` gave it, and the Lease still names the data that this replaces. Since 0.4.0. */
  readonly awaitsFounding?: boolean | undefined;
  /** The histories of its log. Undefined on an empty disk, and after a primary that names none. Since 0.5.0. */
  readonly lineage?: Lineage | undefined;
  /** What this process last found, as the primary, of a committed entry that a replica has and it lacks. Since 0.3.0. */
  readonly lastLoss?: string | undefined;
  /** The members whose disk or link is much slower than the others', as this one sees it. Since 0.3.0. */
  readonly slowMembers?: readonly SlowMember[];
}

export interface ProposeOptions {
  /** The caller has already batched this event loop turn's proposals, so the log need not wait for more. */
  readonly isGathered?: boolean;
}

export interface ReplicatedLog {
  start(): Promise<void>;
  /** Drains, hands over if this is the primary, and closes the files. Idempotent. */
  stop(): Promise<void>;
  /**
   * Appends a command and resolves with the state machine's result once it is acknowledged by the mode's rule. Rejects
   * with LeaseLogError: `not-primary` (payload: primary's id) if it was certainly not accepted; `indeterminate` if
   * leadership was lost on the way, so that it may or may not survive; `too-large`; `overloaded` (nothing accepted;
   * retry later); `blocked` (too few in-sync replicas, nothing accepted).
   */
  propose(command: Uint8Array, options?: ProposeOptions): Promise<unknown>;
  /** Why `propose` would refuse now; undefined if it would not. Cheap on the primary. */
  refusal(): LeaseLogError | undefined;
  /** Whether a read of the local state would be linearizable right now, without waiting. */
  canRead(): boolean;
  /**
   * Whether this is a primary whose state still lacks entries of earlier epochs. Before you propose what depends on the
   * state, wait for `readBarrier` then.
   */
  isReplaying(): boolean;
  /** Resolves once a local read is linearizable; rejects with `not-primary`. Cheap while the term is valid. */
  readBarrier(): Promise<void>;
  /**
   * On the primary: the lowest `commandsVersion` among the connected replicas; Infinity if there are none. One that has
   * told its version and lost its connection counts while it is in sync, because it may still take over. Cheap.
   */
  commandsVersion(): number;
  /** The election must call this before it takes the Lease. */
  candidacy(record: ObservedLease | undefined): Candidacy;
  /** Pauses writes, catches `to` up, and hands the Lease over. Rejects, changing nothing, if that is not safe. */
  switchover(to: string): Promise<void>;
  status(): LogStatus;
  /** Reports the role and the primary: first the current state, then each change. */
  subscribe(
    listener: (state: { readonly role: Role; readonly primary: string | undefined; readonly epoch: number }) => void,
  ): () => void;
}

/** Peers as discovery sees them: from id (pod name) to address. An address is resolved again for every connection. */
export interface PeerDirectory {
  peers(): readonly { readonly id: string; readonly host: string; readonly port: number }[];
  subscribe(listener: () => void): () => void;
}

/** A log that is open on disk; `start` connects it to its peers. */
export interface OpenReplicatedLog extends ReplicatedLog {
  /** Port on which peers reach this log; known once started. */
  readonly port: number;
  /** Bytes of the log on disk. */
  readonly sizeBytes: number;
  /** Closes without a handover, flush or notice to peers, as a crash would. For a process that must exit at once. */
  abandon(): Promise<void>;
  /** Proposes several commands at once, in order. Like `propose` for each of them, but with one promise for all. */
  proposeAll(commands: readonly Uint8Array[]): Promise<readonly unknown[]>;
}
