/** The interface of an injectable fault, and its report. */
import type { Pod } from "kubernetes-types/core/v1.js";
import type { FaultContext } from "../context.ts";
import type { HeavyResult } from "../heavy.ts";
import type { PeakMemory } from "../peak-memory.ts";
import type { DrillPlugin, Member } from "../plugin.ts";
import type { DataWatch } from "../storage/data-watch.ts";
import type { PendingReason } from "../wait.ts";
import type { FaultName } from "./faults.ts";

export interface FaultInput {
  readonly context: FaultContext;
  readonly plugin: DrillPlugin<never, never, never> | DrillPlugin;
  /** The member that leads. */
  readonly leader: Member;
  readonly pod: Pod;
  /** How long a fault that does not end by itself stays in force. */
  readonly holdMs: number;
  /** Timeout of each wait. */
  readonly timeoutMs: number;
  /**
   * Calls `condition` again and again until it returns true. Rejects with `not-settled` and the reason if that takes too
   * long.
   */
  waitFor(what: string, condition: () => boolean | Promise<boolean>): Promise<void>;
  /** Like `waitFor`, but polls `missing`, and more often, until it returns no more reason to wait. */
  wait(missing: PendingReason): Promise<void>;
  /** The numbers of shards that the fault `reshard` goes through, if the user chose them. */
  readonly shardCounts?: readonly number[] | undefined;
  /** The members' pods as they are now. */
  pods(): readonly Pod[];
  /** Who has led each term that began since the fault did. */
  newLeaders(): readonly string[];
  /** How often this drill has injected the same fault before. */
  readonly repetition?: number;
  readonly data?: DataWatch;
  /** Returns a random number x, 0 <= x < 1, determined by the drill's seed. */
  random?(): number;
  pause?(forMs: number): Promise<void>;
  /** For a fault that needs preparations: the times in its report count from the last call. */
  markStart?(): void;
  /** Lets a light load run at full speed for that long. */
  burst?(forMs: number): void;
  /** In the default plan, waits at full load until some more writes are acknowledged. */
  awaitWrites?(): Promise<void>;
  /** Set if a killed container should start again at once, whatever back-off the embedded cluster's kubelet has reached. */
  readonly skipsBackoff?: boolean | undefined;
  /** Waits until all members are ready and have caught up, and one of them leads. */
  settle?(): Promise<void>;
  /** Whether a write was acknowledged in a term that began since the fault did. */
  hasSuccessorWritten?(): boolean;
  /** How long the default plan keeps a leader away if nobody takes over. */
  readonly failoverTimeoutMs?: number | undefined;
  /** Tells the user what happens now. */
  log(line: string): void;
}

export interface Injection {
  /** What was really done, for the report. */
  readonly how: string;
  /** The member that was hit. Default: the leader. */
  readonly target?: string;
  /** Undoes the fault; undefined if there is nothing to undo. Always called, even if the drill is aborted. */
  readonly heal?: () => Promise<void>;
  /** Set if the fault partitions the leader. If writes still continue, the network does not enforce the partition. */
  readonly isCut?: true;
  /** Set if the fault does not end by itself. It then stays in force for the drill's hold time. */
  readonly lasts?: true;
  /** Set if clients should give up on the leader and come back, so that their new requests wait when it wakes up. */
  readonly outlastsClients?: true;
  /** Set if `heal` calls `awaitWrites` itself. The default plan then does not wait for them before. */
  readonly awaitsWrites?: true;
  /** Resolves when the change that makes up the fault is complete. */
  readonly completed?: () => Promise<void>;
  /** What the fault adds to its report. Asked once the system has settled. */
  readonly findings?: () => Pick<
    FaultReport,
    "requests" | "peakMemoryBytes" | "broken" | "notes" | "untried" | "includes"
  >;
}

export interface Fault {
  /** Whether the fault forces a failover, which ends the leader's term. */
  readonly endsTerm: boolean;
  /** Set if it may take half a minute, such as until a Lease has run out. */
  readonly isSlow?: true;
  /** Set if it damages a disk, or sets one back. */
  readonly damagesDisk?: boolean;
  /** Set if `allowWipe` lets it delete a disk. The volumes are then copied first. */
  readonly mayWipe?: true;
  /** With fewer members that have the leader's data, the fault is skipped. */
  readonly minReplicas?: number;
  readonly summary: string;
  /** Rejects with `impossible` if the cluster does not allow it; nothing was changed then. */
  inject(input: FaultInput): Promise<Injection>;
}

export interface FaultReport {
  readonly fault: FaultName;
  readonly target: string;
  readonly how: string;
  readonly atMs: number;
  /** How long its preparations took before `atMs`, if it has any. */
  readonly preparedMs?: number;
  /** Time from the injection until the drill had undone it. Absent if there was nothing to undo, and in older reports. */
  readonly healedMs?: number;
  /** Set if the drill ended before the service had recovered. Its times then count until that end. */
  readonly isUnsettled?: boolean;
  /**
   * Time from the injection to a client's first failure, to the next leader's term, and to the first write acknowledged
   * in that term. Undefined for what did not happen.
   */
  readonly detectedMs: number | undefined;
  readonly electedMs: number | undefined;
  readonly firstWriteMs: number | undefined;
  /** The member that led before the fault. Default: `target`. */
  readonly formerLeader?: string;
  readonly newLeader: string | undefined;
  /** The longest time without an acknowledged write around the fault. */
  readonly downtimeMs: number;
  /** Time from the injection until every member had caught up, and a write was acknowledged. */
  readonly recoveredMs: number;
  /** The requests of the fault `heavy`. */
  readonly requests?: readonly HeavyResult[];
  /** Under the fault `heavy`, by pod. Empty if it was not measured. */
  readonly peakMemoryBytes?: PeakMemory;
  /** What else the fault has measured, as sentences. */
  readonly notes?: readonly string[];
  /** A part of the fault that did not take place, as a phrase for the verdict. */
  readonly untried?: string;
  /** The simpler faults that were parts of this one. */
  readonly includes?: readonly FaultName[];
  /** Violations of guarantees that are specific to this fault, as sentences. */
  readonly broken?: readonly string[];
}
