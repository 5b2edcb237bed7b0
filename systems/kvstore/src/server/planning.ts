/**
 * Dry-runs a batch of writes on a throwaway overlay of the data ("scratch") before it becomes a log entry.
 * There each command that reads before it writes (a "plan", such as a script) sees the changes before it, blocked
 * clients are served, and commands that cost too much are refused. Since no other batch is in flight, nothing can
 * change the data in between.
 */
import { ReplyError } from "../reply.ts";
import type { DryRun } from "../store/dry-run.ts";
import { type Operation, operationSize } from "../store/entry.ts";
import { isTooLarge } from "../store/meter.ts";
import type { BlockedClients, Plan, PlannedWrite, Proposal, QueuedWrite } from "./proposal.ts";

export const MAX_ENTRY_BYTES = 256 * 1024;
/**
 * Once the plans of a batch have taken this long, the others wait for the next batch, because no client is served
 * meanwhile.
 */
const PLANNING_MS = 20;

export interface PlanningContext {
  readonly dryRun: DryRun;
  readonly blockedClients: BlockedClients | undefined;
  /** The time of the entry. */
  readonly now: number;
  readonly maxOperations: number;
  /** Gives a long write the batch after this one, which ends before it. */
  readonly defer: (operation: Operation, proposal: Proposal) => void;
}

/**
 * Runs the proposals up to the index `last`; those behind it join the batch as they are. Returns the batch, and the
 * proposals that must wait for the next one.
 */
export function planBatch(
  waiting: readonly QueuedWrite[],
  last: number,
  planning: PlanningContext,
): { readonly batch: readonly PlannedWrite[]; readonly rest: readonly QueuedWrite[] } {
  const { dryRun, blockedClients, now, maxOperations } = planning;
  const deadline = performance.now() + PLANNING_MS;
  const batch: PlannedWrite[] = [];
  let [count, sizeBytes] = [0, 0];
  for (const [index, item] of waiting.entries()) {
    const { operations, proposal } = item;
    const isPlan = typeof operations === "function";
    if (!isPlan && index > last) {
      batch.push(item as PlannedWrite);
      continue;
    }
    const first = batch.length;
    dryRun.begin();
    const isUsable = isPlan
      ? runPlan(dryRun, operations, proposal, now, batch)
      : attempt(planning, operations, proposal, batch);
    dryRun.begin();
    const isUnusable = !isUsable || blockedClients?.serve(dryRun.space, now, batch) === false;
    if (isUnusable) blockedClients?.serveLater();
    // Plans may write much more than was assumed, and the log refuses entries that are too large.
    for (const planned of batch.slice(first)) {
      count += planned.operations.length;
      for (const operation of planned.operations) sizeBytes += operationSize(operation);
    }
    const isFull = sizeBytes >= MAX_ENTRY_BYTES || count >= maxOperations || dryRun.isFull;
    if (isUnusable || isFull || (isPlan && performance.now() >= deadline))
      return { batch, rest: waiting.slice(index + 1) };
  }
  return { batch, rest: [] };
}

/** Returns false if the plan failed, which may have left changes in the scratch data that will never be made. */
function runPlan(dryRun: DryRun, plan: Plan, proposal: Proposal, now: number, batch: PlannedWrite[]): boolean {
  try {
    batch.push({ operations: plan(dryRun.space, now), proposal });
    return true;
  } catch (error) {
    proposal.failed(error);
    return false;
  }
}

/**
 * Adds the operations to the batch, or as many as fit if they are divisible. Returns false if the scratch data is no
 * longer what the batch leads to. An operation that throws for any reason stays out of the log, where it would end
 * every member.
 */
function attempt(
  { dryRun, defer }: PlanningContext,
  operations: readonly Operation[],
  proposal: Proposal,
  batch: PlannedWrite[],
): boolean {
  const { isDivisible = false } = proposal;
  const taken: Operation[] = [];
  let isUsable = true;
  try {
    for (const operation of proposal.isCancelled?.() ? [] : operations) {
      if (isDivisible && taken.length > 0 && dryRun.isFull) break;
      if (isDivisible) dryRun.begin();
      const outcome =
        isDivisible || operations.length === 1 ? dryRun.attemptUnlessLong(operation) : dryRun.attempt(operation);
      if (outcome === "long") {
        // Behind others, the operation is proposed again.
        if (taken.length > 0) batch.push({ operations: taken, proposal });
        else defer(operation, proposal);
        return false;
      }
      isUsable &&= outcome;
      taken.push(operation);
    }
  } catch (error) {
    // Behind others, the operation is proposed again, and is refused when it is the first.
    if (isDivisible && taken.length > 0) batch.push({ operations: taken, proposal });
    else refuse(proposal, error);
    return false;
  }
  batch.push({ operations: taken, proposal });
  return isUsable;
}

/** Of separate commands that are refused for the cost of the first, the others are proposed again. */
export function refuse(proposal: Proposal, error: unknown): void {
  if (proposal.isDivisible && isTooLarge(error)) proposal.acknowledged([new ReplyError(error.message)], 0, 1);
  else proposal.failed(error);
}

/** The proposals that need not wait at a barrier. The others are handed to `requeue` once theirs opens. */
export const withoutDelayed = (
  waiting: readonly QueuedWrite[],
  requeue: (item: QueuedWrite) => void,
): readonly QueuedWrite[] =>
  waiting.filter((item) => {
    const barrier = item.proposal.barrier?.();
    barrier?.then(
      () => requeue(item),
      (error: unknown) => item.proposal.failed(error),
    );
    return barrier === undefined;
  });
