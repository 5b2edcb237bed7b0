/** The types of the writes that clients submit for batching into log entries (proposer.ts). */
import type { Reply } from "../reply.ts";
import type { RespVersion } from "../resp/encode.ts";
import type { Operation } from "../store/entry.ts";
import type { Keyspace } from "../store/keyspace.ts";
import type { ChangeListener } from "../store/layered-keyspace.ts";

export type Obstacle = () => Promise<void> | undefined;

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
  readonly isCalledOff?: (() => boolean) | undefined;
  /**
   * Asked just before the operations join a batch (a "round"). If it returns a promise, they stay out: they queue again
   * when it resolves, and fail with its error.
   */
  readonly obstacle?: Obstacle | undefined;
  /** Whether later proposals must wait for the next round, so that their `obstacle` sees what this one changes. */
  readonly endsRound?: boolean;
  /** If given, large answers to the reads of a transaction may come encoded in this version. */
  readonly respVersion?: RespVersion | undefined;
  acknowledged(replies: readonly Reply[], first: number, count: number): void;
  failed(error: unknown): void;
}

/**
 * Decides what to write when its turn has come. `space` is the data as it will be then. The plan must make its changes
 * to `space` too, and return operations that make the same ones.
 */
export type Plan = (space: Keyspace, now: number) => readonly Operation[];

/** A plan that takes long. Other work runs meanwhile, but no other round, so `space` stays valid. */
export type LongPlan = (space: Keyspace, now: number, aside: Offload) => Promise<readonly Operation[]>;

/** How a long plan keeps a long command off the thread that serves clients. */
export interface Offload {
  isLong(operation: Operation): boolean;
  /** Runs the operation on another thread. Then the plan's `space` has its changes. */
  run(operation: Operation): Promise<Reply>;
}

export interface Waiting {
  readonly operations: readonly Operation[] | Plan;
  readonly sizeBytes: number;
  readonly proposal: Proposal;
}

/** What the member itself puts before the clients' writes of a round. */
export interface Opening extends Waiting {
  /** Whether those must wait for a later round. */
  readonly isAlone: boolean;
}

/** What has a round of its own: a long plan, or a long write (writes/long-writes.ts). */
export interface LongWaiting {
  readonly work: LongPlan | Operation;
  readonly proposal: Proposal;
}

export interface Planned {
  readonly operations: readonly Operation[];
  readonly proposal: Proposal;
}

/** Clients that wait for the writes of others, and are served in the same round. */
export interface Followers {
  /** Whether somebody may be waiting for a key that these operations write. */
  concerns(operations: readonly Operation[]): boolean;
  /** Called for each key that changes while a round is planned, or in a long write. */
  readonly touched: ChangeListener;
  /** Whether keys were touched for which somebody waits. */
  isDue(): boolean;
  /**
   * Serves the waiting clients from the present data and adds their operations to the round. Returns false if `space`
   * can no longer be used.
   */
  follow(space: Keyspace, now: number, round: Planned[]): boolean;
  /** Call this if `follow` is not possible: the clients are then served in rounds of their own. */
  followLater(): void;
}
