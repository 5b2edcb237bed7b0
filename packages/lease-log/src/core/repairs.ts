/**
 * The primary's side of a repair. A damaged replica (halted.ts) may set its files aside and copy anew once the primary
 * has every acknowledged write and has scrubbed its own files since it was asked. One replica is repaired at a time.
 */
import type { LeaderState, NodeState, ReplicaProgress, Step } from "./node.ts";

/** A replica that is silent for this long no longer holds up the next repair. It may have to restart for its own. */
const SILENCE_MS = 60_000;

export function reviewRepairs(step: Step, leading: LeaderState): void {
  if (leading.repair && !isUnderWay(step, leading, leading.repair)) leading.repair = undefined;
  if (leading.repair) return;
  for (const replica of leading.replicas.values()) {
    const repairId = replica.halt?.repairId;
    if (repairId === undefined || !mayRepair(step, leading, replica)) continue;
    leading.repair = { member: replica.id, repairId, since: step.at.now };
    return;
  }
}

function isUnderWay({ at }: Step, { replicas }: LeaderState, repair: NonNullable<LeaderState["repair"]>): boolean {
  const replica = replicas.get(repair.member);
  if (!replica || at.now - (replica.halt?.heardAt ?? replica.heardAt) > SILENCE_MS) return false;
  return replica.halt ? replica.halt.repairId === repair.repairId : !replica.isComplete;
}

function mayRepair({ node, at }: Step, leading: LeaderState, { id, halt, isAhead }: ReplicaProgress): boolean {
  const { timing } = node.config;
  if (!halt || at.now - halt.heardAt > timing.replicaTimeoutMs || isAhead || at.termLeftMs <= 0) return false;
  // An earlier primary may have granted that copy.
  if ([...leading.replicas.values()].some(({ state }) => state === "snapshot")) return false;
  // At its minimum, the in-sync set keeps a damaged member, and nothing is committed until that one is repaired.
  return (
    leading.recorded.members.length <= node.minInSync || (leading.isEpochCommitted && !leading.awaited.includes(id))
  );
}

export const needsScrub = ({ leading, scrubbedAt }: NodeState): boolean =>
  leading?.repair !== undefined && scrubbedAt < leading.repair.since;

/** What the next probe of this replica grants. */
export function grantedRepair(step: Step, leading: LeaderState, replica: ReplicaProgress): number | undefined {
  const { repair } = leading;
  const isGranted = repair?.member === replica.id && !needsScrub(step.node) && mayRepair(step, leading, replica);
  return isGranted ? repair.repairId : undefined;
}
