/** The public interface of a Raft member: the state machine that a system supplies, and the API that it gets. */

import type { Duplex } from "node:stream";
import type { History, Lineage } from "@coracle/base/history";
import type {
  Damage,
  ElectionReport,
  IntegrityProblem,
  MemberDigest,
  Pace,
  PartDigest,
  Repair,
} from "@coracle/base/integrity";
import type { SlowMember } from "@coracle/base/slow-members";
import type { RaftError } from "./errors.ts";

/** A member as the log records it. */
export interface Member {
  /** 16 hex digits. Never used again after a removal: a member that lost its disk comes back under a new id. */
  readonly id: string;
  /** The pod's name. At most one member has it at a time. */
  readonly name: string;
  /** `host:port`, resolved at each attempt to connect, so that pods may change their addresses. */
  readonly address: string;
  /** Whether the member only receives the log, and neither votes nor counts towards a majority. */
  readonly isLearner: boolean;
}

export interface Entry {
  readonly index: number;
  readonly term: number;
  /** What a system proposed; empty for the entry that opens a term and for changes of membership. */
  readonly command: Uint8Array;
}

/**
 * The system's state, fed with committed entries in order, one method call at a time. It must depend on the entries
 * alone.
 */
export interface StateMachine {
  /** Last index whose effect is in the state: 0 if it is empty; after a restart, at most the last snapshot's. */
  applied(): number;
  /**
   * Returns one result per entry, which goes to its proposer if that is on this member. It must not fail on any
   * command: report a bad command in its result. Return a promise if it takes longer than heartbeats should wait. Until
   * the promise settles, nothing else is applied or restored, and readers must not see half an entry. If an entry shows
   * that this member's state is wrong, throw a `DamageError`: the member fails with `corrupt`, and its next start copies.
   */
  apply(entries: readonly Entry[]): readonly unknown[] | Promise<readonly unknown[]>;
  /**
   * A counter that grows whenever an `apply` that returned a promise has got further. Without it, an `apply` that takes
   * longer than `timing.maxStallMs` counts as a hang.
   */
  progress?(): number;
  /**
   * A consistent copy of the state at `applied()`, taken while writes go on. May be called while an `apply` is under
   * way.
   */
  snapshot(): { readonly index: number; readonly chunks: AsyncIterable<Uint8Array> };
  /** Replaces the whole state. */
  restore(index: number, chunks: AsyncIterable<Uint8Array>): Promise<void>;
  /**
   * Digests a few milliseconds' worth of the logical content: the first part, or the one at `cursor`, which is the `next`
   * of the leader's previous part. Entries may have been applied since. Members at the same index must give the same
   * answer, whatever their version or their way there. Without this method, members are not compared.
   */
  digest?(cursor: string | undefined): PartDigest;
  /** Called when the members change: in log order, before later entries are applied, and after `restore`. */
  membersChanged?(members: readonly Member[], index: number): void;
}

export type MemberChange =
  | { readonly kind: "add-learner"; readonly member: Omit<Member, "isLearner"> }
  | { readonly kind: "promote"; readonly id: string }
  | { readonly kind: "remove"; readonly id: string }
  /** The same member at another address or under another name. */
  | { readonly kind: "update"; readonly id: string; readonly name: string; readonly address: string };

export type NewHistory = Omit<History, "parent" | "after">;

export interface RaftStatus {
  readonly id: string;
  readonly clusterId: string;
  readonly role: "follower" | "pre-candidate" | "candidate" | "leader" | "learner" | "removed";
  readonly term: number;
  readonly leader: string | undefined;
  readonly firstIndex: number;
  readonly lastIndex: number;
  readonly commitIndex: number;
  readonly appliedIndex: number;
  readonly members: readonly Member[];
  /**
   * The membership as far as it is known to be committed. `members` may already include a later change, which may still
   * be undone.
   */
  readonly committed: {
    readonly members: readonly Member[];
    /** The last 256 ids of former members. They can never be members again. */
    readonly removed: readonly string[];
  };
  /** On the leader: what it knows of each other member. */
  readonly progress: readonly {
    readonly id: string;
    readonly state: "probe" | "replicate" | "snapshot";
    readonly matchIndex: number;
    readonly isActive: boolean;
  }[];
  readonly logBytes: number;
  readonly snapshotIndex: number;
  /** Whether this member has yet to catch up with a leader after its start. It should not count as ready meanwhile. */
  readonly isRecovering?: boolean;
  /** Whether a leader has confirmed its log since its start, and none has contradicted it. Since 0.4.0. */
  readonly isConfirmed?: boolean;
  /** The names of the voters that it waits for after its start, since their logs may be longer. Since 0.4.0. */
  readonly awaitedVoters?: readonly string[];
  /** The histories of the entries that are applied here. Since 0.5.0. */
  readonly lineage?: Lineage;
  /** What this member has skipped because of `skipEntries`. */
  readonly skippedEntries?: readonly string[];
  /** The members whose disk or link is much slower than the others', as this one sees it. Since 0.3.0. */
  readonly slowMembers?: readonly SlowMember[];
}

export interface Raft {
  /** Resolves once the log is read and the member takes part. There may be no leader yet. */
  start(): Promise<void>;
  /** If this member leads, hands leadership over; then closes everything. Idempotent. */
  stop(): Promise<void>;
  /**
   * Resolves with the state machine's result once this member has applied the entry. A follower forwards the command to
   * the leader, and waits out a change of leader (`timing.requestMs`). The command takes effect at most once. Rejects
   * with RaftError: `no-leader`, `overloaded`, `disk-full`, `too-large`, `removed` or `stopped` if it certainly has no
   * effect; `indeterminate` if it may still have one.
   */
  propose(command: Uint8Array, signal?: AbortSignal): Promise<unknown>;
  /**
   * Resolves when a local read is linearizable (ReadIndex, asked of the leader; concurrent calls share a round). After
   * `timing.requestMs`, rejects with `no-leader`, or with `lagging` if this member is still behind the leader's answer.
   */
  readBarrier(signal?: AbortSignal): Promise<void>;
  /**
   * Changes the membership. Only one change at a time, and only if it can't cost the quorum: `unsafe` says what would
   * be lost, `busy` that another change is under way. Forwarded to the leader.
   */
  changeMembers(change: MemberChange, signal?: AbortSignal): Promise<void>;
  /**
   * Transfers leadership to the named voter, or to the most caught-up one. Resolves when another member leads; rejects
   * with `not-transferred`.
   */
  transferLeadership(to?: string, signal?: AbortSignal): Promise<void>;
  /** Takes a connection that another member opened on a listener shared with the system, after its protocol upgrade. */
  accept(socket: Duplex, head: Uint8Array): void;
  /**
   * Sends another member a request of the system's own, such as a forwarded change of membership. Its `onRequest`
   * answers.
   */
  request(id: string, method: string, payload: Uint8Array, signal?: AbortSignal): Promise<Uint8Array>;
  /** The error with which `propose` would reject at once: this member is stopped, failed, removed or out of disk. */
  refusal(): RaftError | undefined;
  status(): RaftStatus;
  /** Calls `listener` with the current state, whenever role, term, leader or membership changes, and at a failure. */
  subscribe(listener: (status: RaftStatus) => void): () => void;
}

export interface OpenRaft extends Raft {
  /** Port on which other members reach this one if it listens itself; known once started. */
  readonly port: number;
  /** Closes without handing over or telling anyone, and leaves the disk as a crash would. */
  abandon(): Promise<void>;
}

export interface RaftMember extends OpenRaft {
  readonly integrity: RaftIntegrity;
  readonly log: CommittedLog;
  /**
   * Writes a snapshot now, and drops the log up to it, except what a member that catches up still needs. Rejects with
   * `failed`. Since 0.4.0. With `keepsTail`, since 0.5.0, it keeps what any other snapshot would, also for a reader.
   */
  compactLog?(options?: { readonly keepsTail?: boolean }): Promise<void>;
  /**
   * Begins a history at the end of the leader's log. Its id must be random. Resolves once it is applied here. Rejects like
   * `changeMembers`, and with `invalid` if the leader's release names no histories. Since 0.5.0.
   */
  beginHistory?(history: NewHistory, signal?: AbortSignal): Promise<void>;
}

/** The entries that this member has applied, for a reader outside the group, such as a backup. */
export interface CommittedLog {
  /** Undefined if the entry is not committed here, or no longer kept. */
  termAt(index: number): number | undefined;
  /**
   * The entries that follow `after`, as the state machine got them: up to `maxBytes`, but at least one if there is any.
   * Undefined if `after` is no longer kept, or is not part of this history. Call `readBarrier` first, or a member that
   * lags gives that answer too.
   */
  read(after: Pick<Entry, "index" | "term">, maxBytes: number): readonly Entry[] | undefined;
  /**
   * Keeps the entries after `index` from compaction on this member, within `catchUpEntries` and `catchUpBytes`. Call it
   * as the reader goes on. It ends five minutes after the last call, and with the process.
   */
  keepAfter(index: number): void;
}

/** The checks and repairs of a member's data. It fits both `source` and `quarantine` of `monitorIntegrity`. */
export interface RaftIntegrity {
  /**
   * Scrubs all files once. Rejects with an error that `damageIn` recognizes if one is damaged; pass that to `onDamage`.
   * A leader then compares all members. One that is outvoted fails with `corrupt` (see `refusal`): open it again.
   */
  check(pace: Pace): Promise<void>;
  /** Writes all files anew from memory. */
  onDamage(damage: Damage): void;
  problem(): IntegrityProblem | undefined;
  /** Sentences for an operator: why this member helps to elect no leader, and what `ignoreDamage` has cut off. */
  warnings(): readonly string[];
  /** What tells, together with the other members' reports, whether they can elect a leader. */
  election?(): ElectionReport;
  /** Of this member's last comparison, by the members' names. */
  digests(): readonly MemberDigest[];
  /** False while the state machine is incomplete or wrong. Serve no stale read and no backup from it then. */
  readonly isStateSound: boolean;
  readonly repairs: number;
  readonly lastRepair: Repair | undefined;
  /** Counts the repair of a file that the system itself keeps on the same volume. */
  countRepair(damage: Damage): Promise<void>;
}
