/** The types of the writes that clients submit for batching into log entries (proposer.ts). */
import type { Reply } from "../reply.ts";
import type { RespVersion } from "../resp/encode.ts";
import type { Operation } from "../store/entry.ts";
import type { Keyspace } from "../store/keyspace.ts";
import type { ChangeListener } from "../store/layered-keyspace.ts";

export type WriteBarrier = () => Promise<void> | undefined;

/** Receives the outcome of its operations: `count` answers from `first` on in `replies`, or the log's error. */
export interface Proposal {
  /** Who proposed the operations, so that others can be told whose change it was. */
  readonly author?: object;
  /**
   * Whether the operations are separate commands. Then only the first ones may be acknowledged, and the others must be
   * proposed again.
   */
  readonly isDivisible?: boolean;
  /** Asked when the operations' turn has come, after all writes before them. If it returns true, none of them runs. */
  readonly isCancelled?: (() => boolean) | undefined;
  /**
   * Asked just before the operations join a batch. If it returns a promise, they stay out: they queue again
   * when it resolves, and fail with its error.
   */
  readonly barrier?: WriteBarrier | undefined;
  /** Whether later proposals must wait for the next batch, so that their `barrier` sees what this one changes. */
  readonly endsBatch?: boolean;
  /** If given, large answers may come encoded in this version. */
  readonly respVersion?: RespVersion | undefined;
  acknowledged(replies: readonly Reply[], first: number, count: number): void;
  failed(error: unknown): void;
}

/**
 * Decides what to write when its turn has come. `space` is the data as it will be then. The plan must make its changes
 * to `space` too, and return operations that make the same ones.
 */
export type Plan = (space: Keyspace, now: number) => readonly Operation[];

/** A plan that takes long. Other work runs meanwhile, but no other batch, so `space` stays valid. */
export type LongPlan = (space: Keyspace, now: number, offload: Offload) => Promise<readonly Operation[]>;

/** How a long plan keeps a long command off the thread that serves clients. */
export interface Offload {
  isLong(operation: Operation): boolean;
  /**
   * Runs the operation on another thread. Then the plan's `space` has its changes. With `respVersion`, a large answer
   * comes encoded.
   */
  run(operation: Operation, respVersion?: RespVersion): Promise<Reply>;
}

export interface QueuedWrite {
  readonly operations: readonly Operation[] | Plan;
  readonly sizeBytes: number;
  readonly proposal: Proposal;
}

/** What the member itself puts before the clients' writes of a batch. */
export interface PriorityWrite extends QueuedWrite {
  /** Whether those must wait for a later batch. */
  readonly needsOwnBatch: boolean;
}

/** What has a batch of its own: a long plan, or a long write (writes/long-writes.ts). */
export interface QueuedLongWrite {
  readonly work: LongPlan | Operation;
  readonly proposal: Proposal;
}

export interface PlannedWrite {
  readonly operations: readonly Operation[];
  readonly proposal: Proposal;
}

/** Clients that wait for the writes of others, and are served in the same batch. */
export interface BlockedClients {
  /** Whether somebody may be waiting for a key that these operations write. */
  mayUnblock(operations: readonly Operation[]): boolean;
  /** Called for each key that changes while a batch is planned, or in a long write. */
  readonly touched: ChangeListener;
  /** Whether keys were touched for which somebody waits. */
  hasReadyKeys(): boolean;
  /**
   * Serves the waiting clients from the present data and adds their operations to the batch. Returns false if `space`
   * can no longer be used.
   */
  serve(space: Keyspace, now: number, batch: PlannedWrite[]): boolean;
  /** Call this if `serve` is not possible: the clients are then served in batches of their own. */
  serveLater(): void;
}
