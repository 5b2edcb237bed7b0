/**
 * Dry-runs a batch of writes (a "round") on a throwaway overlay of the data ("scratch") before it becomes a log entry.
 * There each command that reads before it writes (a "plan", such as a script) sees the changes before it, blocked
 * clients are served, and commands that cost too much are refused. Since no other round is in flight, nothing can
 * change the data in between.
 */
import { ReplyError } from "../reply.ts";
import { type Operation, operationSize } from "../store/entry.ts";
import { isTooLarge } from "../store/meter.ts";
import type { Trial } from "../store/trial.ts";
import type { Followers, Plan, Planned, Proposal, Waiting } from "./proposal.ts";

export const MAX_ENTRY_BYTES = 256 * 1024;
/**
 * Once the plans of a round have taken this long, the others wait for the next round, because no client is served
 * meanwhile.
 */
const PLANNING_MS = 20;

export interface Planning {
  readonly trial: Trial;
  readonly followers: Followers | undefined;
  /** The time of the entry. */
  readonly now: number;
  readonly maxOperations: number;
  /** Gives a long write the round after this one, which ends before it. */
  readonly defer: (operation: Operation, proposal: Proposal) => void;
}

/**
 * Runs the proposals up to the index `last`; those behind it join the round as they are. Returns the round, and the
 * proposals that must wait for the next one.
 */
export function planRound(
  waiting: readonly Waiting[],
  last: number,
  planning: Planning,
): { readonly round: readonly Planned[]; readonly rest: readonly Waiting[] } {
  const { trial, followers, now, maxOperations } = planning;
  const deadline = performance.now() + PLANNING_MS;
  const round: Planned[] = [];
  let [count, sizeBytes] = [0, 0];
  for (const [index, item] of waiting.entries()) {
    const { operations, proposal } = item;
    const isPlan = typeof operations === "function";
    if (!isPlan && index > last) {
      round.push(item as Planned);
      continue;
    }
    const first = round.length;
    trial.begin();
    const isSound = isPlan
      ? runPlan(trial, operations, proposal, now, round)
      : attempt(planning, operations, proposal, round);
    trial.begin();
    const isSpoilt = !isSound || followers?.follow(trial.space, now, round) === false;
    if (isSpoilt) followers?.followLater();
    // Plans may write much more than was assumed, and the log refuses entries that are too large.
    for (const planned of round.slice(first)) {
      count += planned.operations.length;
      for (const operation of planned.operations) sizeBytes += operationSize(operation);
    }
    const isFull = sizeBytes >= MAX_ENTRY_BYTES || count >= maxOperations || trial.isFull;
    if (isSpoilt || isFull || (isPlan && performance.now() >= deadline))
      return { round, rest: waiting.slice(index + 1) };
  }
  return { round, rest: [] };
}

/** Returns false if the plan failed, which may have left changes in the scratch data that will never be made. */
function runPlan(trial: Trial, plan: Plan, proposal: Proposal, now: number, round: Planned[]): boolean {
  try {
    round.push({ operations: plan(trial.space, now), proposal });
    return true;
  } catch (error) {
    proposal.failed(error);
    return false;
  }
}

/**
 * Adds the operations to the round, or as many as fit if they are divisible. Returns false if the scratch data is no
 * longer what the round leads to. An operation that throws for any reason stays out of the log, where it would end every
 * member.
 */
function attempt(
  { trial, defer }: Planning,
  operations: readonly Operation[],
  proposal: Proposal,
  round: Planned[],
): boolean {
  const { isDivisible = false } = proposal;
  const taken: Operation[] = [];
  let isSound = true;
  try {
    for (const operation of proposal.isCalledOff?.() ? [] : operations) {
      if (isDivisible && taken.length > 0 && trial.isFull) break;
      if (isDivisible) trial.begin();
      const outcome =
        isDivisible || operations.length === 1 ? trial.attemptBriefly(operation) : trial.attempt(operation);
      if (outcome === "long") {
        // Behind others, the operation is proposed again.
        if (taken.length > 0) round.push({ operations: taken, proposal });
        else defer(operation, proposal);
        return false;
      }
      isSound &&= outcome;
      taken.push(operation);
    }
  } catch (error) {
    // Behind others, the operation is proposed again, and is refused when it is the first.
    if (isDivisible && taken.length > 0) round.push({ operations: taken, proposal });
    else refuse(proposal, error);
    return false;
  }
  round.push({ operations: taken, proposal });
  return isSound;
}

/** Of separate commands that are refused for the cost of the first, the others are proposed again. */
export function refuse(proposal: Proposal, error: unknown): void {
  if (proposal.isDivisible && isTooLarge(error)) proposal.acknowledged([new ReplyError(error.message)], 0, 1);
  else proposal.failed(error);
}

/** The proposals that have no obstacle. The others are handed to `requeue` once theirs is gone. */
export const withoutObstacles = (waiting: readonly Waiting[], requeue: (item: Waiting) => void): readonly Waiting[] =>
  waiting.filter((item) => {
    const obstacle = item.proposal.obstacle?.();
    obstacle?.then(
      () => requeue(item),
      (error: unknown) => item.proposal.failed(error),
    );
    return obstacle === undefined;
  });
