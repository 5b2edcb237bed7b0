/**
 * Dry-runs a batch of writes on a throwaway overlay of the data before it becomes a log entry. In the overlay, each
 * command that reads before it writes (a "plan", such as a script) sees the batch's earlier changes, blocked clients
 * are served, and commands that cost too much are refused. Since no other batch is in flight, nothing can change the
 * data in between.
 */

import type { ReplicatedLog } from "@coracle/lease-log";
import { ReplyError } from "../reply.ts";
import type { Operation } from "../store/encoding/entry.ts";
import { isTooLarge } from "../store/meter.ts";
import { type BatchContext, PipelinePlanner, PlannedBatch } from "./planned-batch.ts";
import type { Plan, PlannedWrite, Proposal, QueuedWrite } from "./proposal.ts";

export interface PlanningContext extends BatchContext {
  /** Schedules an operation that is too slow for this thread as the next batch, alone. This batch ends before it. */
  readonly defer: (operation: Operation, proposal: Proposal) => void;
}

/** Dry-runs the proposals up to index `last`. Returns the batch, and the proposals that must wait for the next one. */
export function planBatch(
  waiting: readonly QueuedWrite[],
  last: number,
  planning: PlanningContext,
): { readonly batch: readonly PlannedWrite[]; readonly rest: readonly QueuedWrite[] } {
  const batch = new PlannedBatch(planning);
  for (const [index, item] of waiting.entries()) {
    const { operations, proposal } = item;
    const isPlan = typeof operations === "function";
    if (!isPlan && index > last) {
      batch.writes.push(item as PlannedWrite);
      continue;
    }
    planning.dryRun.begin();
    if (!run(planning, item, batch)) batch.isOverlayValid = false;
    batch.serveBlockedClients();
    if (!batch.isOverlayValid) planning.blockedClients?.serveLater();
    if (!batch.hasRoom || ((isPlan || proposal.hasReads) && !batch.hasTime))
      return { batch: batch.writes, rest: waiting.slice(index + 1) };
  }
  return { batch: batch.writes, rest: [] };
}

/** Returns false if the overlay no longer matches the batch. */
function run(planning: PlanningContext, { operations, proposal }: QueuedWrite, batch: PlannedBatch): boolean {
  if (typeof operations === "function") return runPlan(planning, operations, proposal, batch);
  if (!proposal.planSteps) return runOperations(planning, operations, proposal, batch);
  const planner = new PipelinePlanner(batch, proposal);
  const isOverlayValid = proposal.planSteps(planner);
  planner.end();
  return isOverlayValid;
}

/** Returns false if the plan failed, which may have left changes in the overlay that will never be committed. */
function runPlan({ dryRun, now }: PlanningContext, plan: Plan, proposal: Proposal, batch: PlannedBatch): boolean {
  try {
    batch.push({ operations: plan(dryRun.space, now), proposal });
    return true;
  } catch (error) {
    proposal.failed(error);
    return false;
  }
}

/**
 * Dry-runs the operations and adds them to the batch; of a pipeline, only as many as fit. Returns false
 * if the overlay no longer matches the batch. An operation that throws is kept out of the log, where it would crash
 * every member.
 */
function runOperations(
  { dryRun, defer }: PlanningContext,
  operations: readonly Operation[],
  proposal: Proposal,
  batch: PlannedBatch,
): boolean {
  const { isPipeline = false } = proposal;
  const taken: Operation[] = [];
  let isOverlayValid = true;
  try {
    for (const operation of proposal.isCancelled?.() ? [] : operations) {
      if (isPipeline && taken.length > 0 && dryRun.isFull) break;
      if (isPipeline) dryRun.begin();
      const outcome =
        isPipeline || operations.length === 1 ? dryRun.attemptUnlessLong(operation) : dryRun.attempt(operation);
      if (outcome === "long") {
        // Too slow for this thread. If earlier operations of the pipeline were taken, this one is proposed again.
        if (taken.length > 0) batch.push({ operations: taken, proposal });
        else defer(operation, proposal);
        return false;
      }
      isOverlayValid &&= outcome;
      taken.push(operation);
    }
  } catch (error) {
    // Commit the pipeline's earlier operations. This one is proposed again, and is refused once it comes first.
    if (isPipeline && taken.length > 0) batch.push({ operations: taken, proposal });
    else refuse(proposal, error);
    return false;
  }
  batch.push({ operations: taken, proposal });
  return isOverlayValid;
}

/** Fails a proposal. If a pipeline's first command is too large, only that one fails; the rest is proposed again. */
export function refuse(proposal: Proposal, error: unknown): void {
  if (proposal.isPipeline && isTooLarge(error)) proposal.acknowledged([new ReplyError(error.message)], 0, 1);
  else proposal.failed(error);
}

export const readsData = ({ operations, proposal }: QueuedWrite): boolean =>
  typeof operations === "function" || proposal.hasReads === true || proposal.isCancelled !== undefined;

/**
 * Drops the proposals that must wait, and passes each to `requeue` when its wait is over. They wait for their `barrier`,
 * and, if they read, until a new primary has applied what earlier ones have acknowledged.
 */
export const withoutDelayed = (
  waiting: readonly QueuedWrite[],
  log: Pick<ReplicatedLog, "isReplaying" | "readBarrier">,
  requeue: (item: QueuedWrite) => void,
): readonly QueuedWrite[] =>
  waiting.filter((item) => {
    const barrier = readsData(item) && log.isReplaying() ? log.readBarrier() : item.proposal.barrier?.();
    barrier?.then(
      () => requeue(item),
      (error: unknown) => item.proposal.failed(error),
    );
    return barrier === undefined;
  });
