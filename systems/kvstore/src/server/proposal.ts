/** The types of the writes that clients submit for batching into log entries (proposer.ts). */
import type { Reply } from "../reply.ts";
import type { RespVersion } from "../resp/encode.ts";
import type { Operation } from "../store/encoding/entry.ts";
import type { ChangeListener, Keyspace } from "../store/keyspace.ts";

export type WriteBarrier = () => Promise<void> | undefined;

/** Receives the outcome of its operations: `count` answers from `first` on in `replies`, or the log's error. */
export interface Proposal {
  /** Who proposed the operations, so that others can be told whose change it was. */
  readonly author?: object | undefined;
  /** Whether the operations are a pipeline, of which a prefix may be acknowledged and the rest proposed again. */
  readonly isPipeline?: boolean;
  /**
   * Replaces the dry run of the operations, if there is one: what this gives to `planner` is logged instead. Returns
   * false if it has left other changes in the overlay. Must not throw.
   */
  readonly planSteps?: (planner: StepPlanner) => boolean;
  /** Whether the same client has a later proposal in the batch, and is only answered then. */
  readonly isPart?: boolean;
  /** Whether there must be a dry run for `planSteps`. */
  readonly hasReads?: boolean;
  /** Called after the dry run of all earlier writes. If it returns true, the operations are skipped. */
  readonly isCancelled?: (() => boolean) | undefined;
  /** Called before the operations join a batch. If it returns a promise, they are requeued when that resolves. */
  readonly barrier?: WriteBarrier | undefined;
  /** Whether later proposals must wait for the next batch, so that their `barrier` sees what this one changes. */
  readonly endsBatch?: boolean;
  /** If given, large answers may come encoded in this version. */
  readonly respVersion?: RespVersion | undefined;
  acknowledged(replies: readonly Reply[], first: number, count: number): void;
  failed(error: unknown): void;
}

/**
 * A command that reads before it writes, such as a script. `space` is a throwaway overlay of the data that includes all
 * earlier writes. The plan makes its changes there, and returns operations that make the same ones, for the log.
 */
export type Plan = (space: Keyspace, now: number) => readonly Operation[];

/** A mixed pipeline's access to the dry run of its batch. */
export interface StepPlanner {
  /** As for a `Plan`. */
  readonly space: Keyspace;
  readonly now: number;
  /** Runs the operation and adds it. If it is too slow, this returns false; if it exceeds a limit, this throws. */
  attempt(operation: Operation): boolean;
  /** Adds an operation that has run on `space` already. */
  add(operation: Operation): void;
  /** Call this between two steps. Returns whether the batch takes another. */
  nextStep(): boolean;
}

/** A slow plan, which runs asynchronously. Reads continue, but no other batch starts, so `space` stays valid. */
export type LongPlan = (space: Keyspace, now: number, offload: Offload) => Promise<readonly Operation[]>;

/** Lets a `LongPlan` run a slow command on a worker thread instead of the event loop. */
export interface Offload {
  isLong(operation: Operation): boolean;
  /** Also applies the changes to the plan's `space`. With `respVersion`, a large reply comes encoded. */
  run(operation: Operation, respVersion?: RespVersion): Promise<Reply>;
}

export interface QueuedWrite {
  readonly operations: readonly Operation[] | Plan;
  readonly sizeBytes: number;
  readonly proposal: Proposal;
}

/** The server's own write (an eviction), which goes before the clients' writes of a batch. */
export interface PriorityWrite extends QueuedWrite {
  /** Whether the clients' writes must wait for a later batch. */
  readonly needsOwnBatch: boolean;
}

/** A slow plan or a slow operation (writes/long-writes.ts). Either gets a batch of its own. */
export interface QueuedLongWrite {
  readonly work: LongPlan | Operation;
  readonly proposal: Proposal;
}

export interface PlannedWrite {
  readonly operations: readonly Operation[];
  readonly proposal: Proposal;
}

/** Clients that are blocked on a key (BLPOP). They are served in the same batch as the write that unblocks them. */
export interface BlockedClients {
  /** Whether somebody may be waiting for a key that these operations write. */
  mayUnblock(operations: readonly Operation[]): boolean;
  /** Called for each key that changes while a batch is planned, or while a slow operation is applied. */
  readonly touched: ChangeListener;
  /** Whether keys were touched for which somebody waits. */
  hasReadyKeys(): boolean;
  /** Serves blocked clients and adds their operations to the batch. Returns false if `space` is no longer valid. */
  serve(space: Keyspace, now: number, batch: PlannedWrite[]): boolean;
  /** Call this if `serve` is not possible: the clients are then served in batches of their own. */
  serveLater(): void;
}
