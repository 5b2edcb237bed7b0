/**
 * Decides when a rollout must wait, and which pod it replaces out of turn. Pure.
 *
 * 1. No healthy member is replaced while another is down.
 * 2. Members that are down are replaced first, since the new template may be their cure.
 * 3. A template that has not made a member healthy gets no member that was healthy when it was tried.
 *
 * docs/decisions/043-a-guard-paces-rollouts.md explains why the two kinds of StatefulSets are held differently.
 */
import { HELD_MIN_READY_SECONDS, HELD_PARTITION, isManualRollout } from "@coracle/kube";
import { type Action, normal, warning } from "./actions.ts";
import { isHealthy, type Member, type MemberSet, namesOf } from "./members.ts";

/** How long a member may be down before it is replaced: longer than a container's restart, or than an election. */
const MAX_DOWN_MS: Partial<Record<Member["health"], number>> = { stopped: 10_000, unready: 30_000 };

/** Until the controller has seen a change, the status names the former template. */
const isStatusCurrent = ({ object }: MemberSet): boolean =>
  object.status?.observedGeneration === object.metadata?.generation;

/** For a StatefulSet that has all members. Kubernetes replaces them from the top, and looks only at those above. */
export function planReplicas(set: MemberSet, nowMs: number): Action[] {
  if (isManualRollout(set.object.spec)) return [];
  const partition = needsHold(set) ? HELD_PARTITION : 0;
  const { currentRevision, updateRevision } = set.object.status ?? {};
  // Below the partition, a pod would come back with the current revision, and never get the new one.
  if (partition > 0 && currentRevision !== updateRevision)
    return [{ do: "patch-status", set, status: { currentRevision: updateRevision } }];
  // Also if there is none: kubectl would then judge by the revisions in the status.
  if (partition !== set.object.spec?.updateStrategy?.rollingUpdate?.partition)
    return [{ do: "patch", set, patch: { spec: { updateStrategy: { rollingUpdate: { partition } } } } }];
  return isStatusCurrent(set) ? (replaceDown([set], nowMs) ?? reportHold([set], nowMs)) : [];
}

/**
 * It holds even without a rollout, since Kubernetes deletes the first pod as soon as the template changes. But with a
 * partition, `kubectl rollout status` ends once all pods count as ready. Where that threatens, it holds only if it must.
 */
function needsHold({ members, object }: MemberSet): boolean {
  const isDown = members.map((member) => !isHealthy(member));
  const healthyAbove = (index: number): Member[] => (index < 0 ? [] : members.slice(index).filter(isHealthy));
  const { readyReplicas = 0, updatedReplicas = 0 } = object.status ?? {};
  const isRolling = updatedReplicas < members.length;
  // A pod that has just begun to terminate still counts as ready, and Kubernetes touches none below it.
  const restarting = members.findLastIndex(({ health }) => health === "restarting");
  if (isRolling && readyReplicas >= members.length)
    return healthyAbove(Math.max(restarting, isDown.indexOf(true))).some(({ isOutdated }) => isOutdated);
  // Only this makes sure that the guard's probe sees a pod's return before the kubelet's.
  const knowsFirst = (object.spec?.template.spec?.containers[0]?.readinessProbe?.successThreshold ?? 1) > 1;
  return healthyAbove(isDown.indexOf(true)).some(({ isOutdated }) => isOutdated || knowsFirst || !isRolling);
}

/** For validators, which have a StatefulSet each. Kubernetes would replace all at once, so it replaces none. */
export function planValidators(sets: readonly MemberSet[], nowMs: number): Action[] {
  const upkeep = sets.flatMap(holdValidator);
  if (upkeep.length > 0 || !sets.every(isStatusCurrent)) return upkeep;
  const members = sets.flatMap((set) => set.members);
  if (!members.every((member) => isHealthy(member) && member.isReady))
    return replaceDown(sets, nowMs) ?? reportHold(sets, nowMs);
  const [next] = outdatedIn(sets);
  if (!next) return [];
  const stopped = sets.filter((set) => set.members.length === 0);
  if (stopped.length > 0 && !isSupermajority(members.length - 1, sets.length))
    return [{ do: "report", set: next.set, event: heldBy(stopped) }];
  return [{ do: "evict-pod", ...next, event: normal("Replacing", `Replacing ${next.pod.name}: all are healthy.`) }];
}

/** With OrderedReady, Kubernetes never replaces a pod that a bad rollout has left unready. */
export const planOrdered = (sets: readonly MemberSet[], nowMs: number): Action[] =>
  replaceDown(sets.filter(isStatusCurrent), nowMs) ?? [];

export const isSupermajority = (count: number, all: number): boolean => 3 * count > 2 * all;

function holdValidator(set: MemberSet): Action[] {
  if (!isManualRollout(set.object.spec) && set.object.spec?.minReadySeconds !== HELD_MIN_READY_SECONDS)
    return [{ do: "patch", set, patch: { spec: { minReadySeconds: HELD_MIN_READY_SECONDS } } }];
  // Some versions of Kubernetes also wait for minReadySeconds before they scale a pod away.
  return set.surplus.filter(isHealthy).map((pod) => ({ do: "delete-pod", set, pod }));
}

const outdatedIn = (sets: readonly MemberSet[]) =>
  sets
    .filter((set) => !isManualRollout(set.object.spec))
    .flatMap((set) => set.members.filter(({ isOutdated }) => isOutdated).map((pod) => ({ set, pod })));

const isLongDown = ({ health, downSinceMs }: Member, nowMs: number): boolean =>
  nowMs - downSinceMs >= (MAX_DOWN_MS[health] ?? Number.POSITIVE_INFINITY);

function replaceDown(sets: readonly MemberSet[], nowMs: number): Action[] | undefined {
  const members = sets.flatMap((set) => set.members);
  const tried = members.filter(({ isOutdated, health }) => !isOutdated && ["stopped", "unready"].includes(health));
  // A running member may be waiting only for a quorum, so these go one by one, and only to a template that starts.
  const areAllRunning = !members.some(({ health }) => health === "stopped" || health === "restarting");
  const next = outdatedIn(sets).findLast(
    ({ set, pod }) =>
      isLongDown(pod, nowMs) &&
      tried.every(({ createdAtMs }) => pod.downSinceMs <= createdAtMs) &&
      (pod.health === "stopped" || areAllRunning) &&
      // Without a PVC, the pod may have the last copy.
      (members.some(isHealthy) || set.object.spec?.volumeClaimTemplates?.length),
  );
  if (!next) return undefined;
  return [{ do: "delete-pod", ...next, event: normal("Replacing", `Replacing ${next.pod.name} first: it is down.`) }];
}

function reportHold(sets: readonly MemberSet[], nowMs: number): Action[] {
  const waiting = outdatedIn(sets).find(({ pod }) => isHealthy(pod));
  const down = sets.flatMap((set) => set.members).filter((pod) => pod.health === "lost" || isLongDown(pod, nowMs));
  return waiting && down.length > 0 ? [{ do: "report", set: waiting.set, event: heldBy(down) }] : [];
}

const heldBy = (down: readonly { readonly name: string }[]) =>
  warning(
    "RolloutHeld",
    `The rollout waits for ${namesOf(down)} to be ready. The healthy members keep their template until then. To replace a healthy one anyway, delete its pod.`,
  );
