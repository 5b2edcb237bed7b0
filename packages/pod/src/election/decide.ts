/**
 * Decides an election's next action from the observed Lease, this process's term, and the time. Pure.
 *
 * Times are monotonic milliseconds of the observer. Nobody compares its own clock with a time that someone else wrote:
 * a holder counts as alive for its recorded duration after the observer *saw* it renew.
 */
import type { Lease } from "kubernetes-types/coordination/v1.js";
import {
  type CandidateIdentity,
  HAND_TO_ANNOTATION,
  heartbeatOf,
  isHeldBy,
  isHeldByPredecessor,
  isOlder,
  recordedDurationMs,
  recordOf,
} from "./lease.ts";
import type { ElectionTiming, LeaseRecord } from "./types.ts";

/** The Lease as this process knows it. */
export interface Observation {
  /** Undefined if there is no Lease. */
  readonly lease: Lease | undefined;
  readonly record: LeaseRecord;
  /** When this process last saw a sign of life of the holder, or the last change of a free Lease. */
  readonly seenAt: number;
  /** From this time on, the holder has no claim to the Lease. */
  readonly expiresAt: number;
  /** Whether the Lease was rolled back to an older copy. */
  readonly isRolledBack?: boolean;
}

/** Everything that `decide` needs to know, except for the time. */
export interface View {
  readonly me: CandidateIdentity;
  readonly timing: ElectionTiming;
  /** Undefined before the first answer. Wait for it then. */
  readonly observation: Observation | undefined;
  /** The term that this process believes it holds. */
  readonly term: { readonly epoch: number; readonly validUntil: number } | undefined;
  /** Until this time, this process has promised not to take the Lease. */
  readonly yieldUntil: number;
  /** After handing the Lease over, this process leaves it to others until this time, unless it is handed back. */
  readonly holdOffUntil: number;
  /** Whether the holder is silent and may be replaced before its Lease ends. */
  readonly mayTakeEarly?: boolean;
  /** What to do with a Lease that a dead process of this pod holds: release it, or take it over. */
  readonly predecessor: "release" | "succeed";
}

export type Action =
  | { readonly kind: "take" }
  | { readonly kind: "renew" }
  /** Release a Lease that an earlier process of this pod left behind. */
  | { readonly kind: "release" }
  | { readonly kind: "end"; readonly reason: string }
  | { readonly kind: "wait"; readonly until: number; readonly reason: string };

/** Combines a new reading with what was known. */
export function observe(
  previous: Observation | undefined,
  lease: Lease | undefined,
  now: number,
  fallbackDurationMs: number,
): Observation {
  const record = recordOf(lease);
  if (lease === undefined) {
    // The Lease was deleted while held, and its holder may not know that yet. So its last claim stays valid until it
    // expires. An observer that has just started can't know of that claim, so the docs say not to delete a Lease in
    // use.
    return { lease, record, seenAt: now, expiresAt: Math.max(now, previous?.expiresAt ?? now) };
  }
  if (previous?.lease && heartbeatOf(previous.lease) === heartbeatOf(lease)) return { ...previous, lease, record };
  const lastsMs = record.holder === undefined ? 0 : recordedDurationMs(lease, fallbackDurationMs);
  const isRolledBack = previous !== undefined && isOlder(record, previous.record);
  // A restored or recreated Lease does not show who leads now, so the last holder's claim stands until it expires.
  const heldUntil = isRolledBack || previous?.lease === undefined ? (previous?.expiresAt ?? now) : now;
  return { lease, record, seenAt: now, expiresAt: Math.max(now + lastsMs, heldUntil), isRolledBack };
}

export type Decide = (view: View, now: number) => Action;

/** Decides what to do now. A contender without a term must read the Lease right before it calls this. */
export function decide(view: View, now: number): Action {
  return view.term ? decideAsHolder(view, view.term, now) : decideAsCandidate(view, now);
}

/**
 * The holder counts its term from when it *sent* its last acknowledged renewal. The others count from when they saw
 * that renewal, which is later. `resolveTiming` keeps a margin, so that the holder's term ends first.
 */
function decideAsHolder({ me, observation }: View, term: NonNullable<View["term"]>, now: number): Action {
  if (now >= term.validUntil) return { kind: "end", reason: "the renew deadline has passed" };
  if (!observation) return { kind: "end", reason: "the Lease was never seen" };
  const { record, isRolledBack } = observation;
  if (isRolledBack)
    return { kind: "end", reason: "an older Lease was put in its place, and another may have taken it" };
  if (isHeldBy(record, me) && record.epoch === term.epoch) return { kind: "renew" };
  return { kind: "end", reason: `the Lease is held by ${record.holder ?? "nobody"} (epoch ${record.epoch})` };
}

function decideAsCandidate(view: View, now: number): Action {
  const { me, timing, observation, yieldUntil, holdOffUntil, mayTakeEarly, predecessor } = view;
  if (!observation) return { kind: "wait", until: now, reason: "the Lease was not seen yet" };
  if (now < yieldUntil) return { kind: "wait", until: yieldUntil, reason: "promised to hold back" };
  const { record, seenAt, expiresAt, isRolledBack } = observation;
  if (isRolledBack && now < expiresAt)
    return { kind: "wait", until: expiresAt, reason: "the Lease was put back to an older state" };
  const successor = record.holder === undefined ? record.annotations[HAND_TO_ANNOTATION] : undefined;
  if (successor !== me.name && now < holdOffUntil)
    return { kind: "wait", until: holdOffUntil, reason: "handed it over" };
  // The Lease is in our name, but we have no term: an answer was lost, or the term ran out. No other process has this
  // incarnation, so there is nobody to wait for. Taking it again is a compare-and-swap with a new epoch.
  if (isHeldBy(record, me)) return { kind: "take" };
  // Same pod uid only. A new pod of the same name must wait: on a lost node, the old one may still be running.
  if (isHeldByPredecessor(record, me)) return { kind: predecessor === "succeed" ? "take" : "release" };
  if (now < expiresAt && !mayTakeEarly)
    return { kind: "wait", until: expiresAt, reason: `held by ${record.holder ?? "a deleted Lease's holder"}` };
  const reservedUntil = seenAt + timing.retryPeriodMs;
  if (successor !== undefined && successor !== me.name && now < reservedUntil) {
    return { kind: "wait", until: reservedUntil, reason: `handed to ${successor}` };
  }
  return { kind: "take" };
}
