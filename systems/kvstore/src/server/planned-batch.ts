/** The writes that a dry run has accepted so far (planning.ts), and how a mixed pipeline adds its steps to them. */
import { cpuTime } from "../cpu-time.ts";
import type { Reply } from "../reply.ts";
import type { DryRun } from "../store/dry-run.ts";
import { type Operation, operationSize } from "../store/encoding/entry.ts";
import type { Keyspace } from "../store/keyspace.ts";
import type { BlockedClients, PlannedWrite, Proposal, StepPlanner } from "./proposal.ts";

export const MAX_ENTRY_BYTES = 256 * 1024;
/** Planning blocks the event loop, so after this much CPU time the remaining writes wait for the next batch. */
const PLANNING_MS = 20;

export interface BatchContext {
  readonly dryRun: DryRun;
  readonly blockedClients: BlockedClients | undefined;
  /** The time of the entry. */
  readonly now: number;
  readonly maxOperations: number;
}

export class PlannedBatch {
  readonly writes: PlannedWrite[] = [];
  readonly context: BatchContext;
  /** False once the overlay has changes that will never be committed, or lacks some. Nothing may run on it then. */
  isOverlayValid = true;
  readonly #deadline = cpuTime.now() + PLANNING_MS;
  #operationCount = 0;
  #sizeBytes = 0;

  constructor(context: BatchContext) {
    this.context = context;
  }

  /** Plans may write much more than was assumed, and the log refuses entries that are too large. */
  get hasRoom(): boolean {
    const { dryRun, maxOperations } = this.context;
    return (
      this.isOverlayValid && this.#sizeBytes < MAX_ENTRY_BYTES && this.#operationCount < maxOperations && !dryRun.isFull
    );
  }

  get hasTime(): boolean {
    return cpuTime.now() < this.#deadline;
  }

  push(write: PlannedWrite): void {
    this.writes.push(write);
    for (const operation of write.operations) this.count(operation);
  }

  count(operation: Operation): void {
    this.#operationCount++;
    this.#sizeBytes += operationSize(operation);
  }

  serveBlockedClients(): void {
    const { dryRun, blockedClients, now } = this.context;
    const served: PlannedWrite[] = [];
    dryRun.begin();
    this.isOverlayValid &&= blockedClients?.serve(dryRun.space, now, served) !== false;
    for (const write of served) this.push(write);
  }
}

/** Blocked clients may be served between two steps. The pipeline then has several parts, and is answered at the last. */
export class PipelinePlanner implements StepPlanner {
  readonly space: Keyspace;
  readonly now: number;
  readonly #batch: PlannedBatch;
  readonly #proposal: Proposal;
  readonly #results: Reply[] = [];
  #operations: Operation[] = [];

  constructor(batch: PlannedBatch, proposal: Proposal) {
    this.space = batch.context.dryRun.space;
    this.now = batch.context.now;
    this.#batch = batch;
    this.#proposal = proposal;
  }

  attempt(operation: Operation): boolean {
    const outcome = this.#batch.context.dryRun.attemptUnlessLong(operation);
    if (outcome === "long") return false;
    this.#batch.isOverlayValid &&= outcome;
    this.add(operation);
    return true;
  }

  add(operation: Operation): void {
    this.#operations.push(operation);
    this.#batch.count(operation);
  }

  nextStep(): boolean {
    const batch = this.#batch;
    // As in Redis, a blocked client gets its item before the writer's next command can see it.
    if (batch.context.blockedClients?.hasReadyKeys()) {
      this.#endPart(undefined);
      batch.serveBlockedClients();
    }
    batch.context.dryRun.begin();
    return batch.hasRoom && batch.hasTime;
  }

  end(): void {
    this.#endPart(this.#proposal);
  }

  #endPart(answered: Proposal | undefined): void {
    const results = this.#results;
    const proposal: Proposal = {
      author: this.#proposal.author,
      isPart: !answered,
      acknowledged: (replies, first, count) => {
        for (let i = first; i < first + count; i++) results.push(replies[i] ?? null);
        answered?.acknowledged(results, 0, results.length);
      },
      failed: (error) => answered?.failed(error),
    };
    this.#batch.writes.push({ operations: this.#operations, proposal });
    this.#operations = [];
  }
}
