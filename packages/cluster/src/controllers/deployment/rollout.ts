/**
 * Decides how many replicas each ReplicaSet of a Deployment should have next. The "new set" has the Deployment's
 * current template; all others are old sets. Pure.
 */
import type { Deployment } from "kubernetes-types/apps/v1.js";
import { resolveIntOrPercent } from "../harness/int-or-percent.ts";
import {
  availableOf,
  byCreation,
  DESIRED_ANNOTATION,
  MAX_ANNOTATION,
  type OwnedSet,
  replicasOf,
} from "./replica-sets.ts";

export interface Rollout {
  readonly deployment: Deployment;
  readonly newSet: OwnedSet | undefined;
  readonly oldSets: readonly OwnedSet[];
  /** Whether pods of old sets remain, including those that are stopping. The strategy Recreate waits for them. */
  readonly hasOldPods: boolean;
}

/** The new number of replicas of each set that changes. */
export type ReplicasBySet = ReadonlyMap<OwnedSet, number>;

/**
 * How many pods a rolling update may have above the wanted number, and how many may be unavailable. At least one of
 * them must be positive, or the update could not make progress.
 */
export function rolloutLimits({ spec }: Deployment): { readonly surge: number; readonly unavailable: number } {
  const replicas = spec?.replicas ?? 1;
  if (spec?.strategy?.type === "Recreate") return { surge: 0, unavailable: 0 };
  const { maxSurge = "25%", maxUnavailable = "25%" } = spec?.strategy?.rollingUpdate ?? {};
  const surge = resolveIntOrPercent(maxSurge, replicas, "up");
  const unavailable = Math.min(resolveIntOrPercent(maxUnavailable, replicas, "down"), replicas);
  return surge === 0 && unavailable === 0 ? { surge, unavailable: 1 } : { surge, unavailable };
}

const totalReplicas = (sets: readonly OwnedSet[]) => sets.reduce((sum, set) => sum + replicasOf(set), 0);
const isActive = (set: OwnedSet) => replicasOf(set) > 0;

/** Whether the Deployment's replicas have changed since the sets were last scaled. */
const isScalingEvent = ({ deployment, newSet, oldSets }: Rollout) =>
  [...oldSets, ...(newSet ? [newSet] : [])].some((set) => {
    const desired = set.metadata.annotations?.[DESIRED_ANNOTATION];
    return isActive(set) && desired !== undefined && Number(desired) !== replicasOf(deployment);
  });

export function planRollout(rollout: Rollout): ReplicasBySet {
  const { deployment, newSet } = rollout;
  if (deployment.spec?.paused || isScalingEvent(rollout)) return planScaling(rollout);
  if (!newSet) return new Map();
  return deployment.spec?.strategy?.type === "Recreate" ? planRecreate(rollout, newSet) : planRolling(rollout, newSet);
}

function planRecreate({ deployment, oldSets, hasOldPods }: Rollout, newSet: OwnedSet): ReplicasBySet {
  const active = oldSets.filter(isActive);
  if (active.length > 0) return new Map(active.map((set) => [set, 0]));
  return hasOldPods ? new Map() : changeTo(newSet, replicasOf(deployment));
}

const changeTo = (set: OwnedSet, replicas: number): ReplicasBySet =>
  replicasOf(set) === replicas ? new Map() : new Map([[set, replicas]]);

/** One step: grows the new set as far as the surge allows, or else shrinks the old sets as availability allows. */
function planRolling(rollout: Rollout, newSet: OwnedSet): ReplicasBySet {
  const growth = scaleUpNewSet(rollout, newSet);
  return growth.size > 0 ? growth : scaleDownOldSets(rollout, newSet);
}

function scaleUpNewSet({ deployment, oldSets }: Rollout, newSet: OwnedSet): ReplicasBySet {
  const desired = replicasOf(deployment);
  const current = replicasOf(newSet);
  if (current >= desired) return changeTo(newSet, desired);
  const allowedIncrease = desired + rolloutLimits(deployment).surge - totalReplicas([...oldSets, newSet]);
  return allowedIncrease > 0 ? changeTo(newSet, current + Math.min(allowedIncrease, desired - current)) : new Map();
}

function scaleDownOldSets({ deployment, oldSets }: Rollout, newSet: OwnedSet): ReplicasBySet {
  const minAvailable = replicasOf(deployment) - rolloutLimits(deployment).unavailable;
  const newUnavailable = replicasOf(newSet) - availableOf(newSet);
  const active = oldSets.filter(isActive).sort(byCreation);
  let removable = totalReplicas([...active, newSet]) - minAvailable - newUnavailable;
  const planned = new Map(active.map((set) => [set, replicasOf(set)]));
  const scaleDown = (set: OwnedSet, max: number) => {
    const count = Math.max(0, Math.min(max, removable, planned.get(set) ?? 0));
    planned.set(set, (planned.get(set) ?? 0) - count);
    removable -= count;
  };
  // First remove pods that are not available, since this does not reduce availability.
  for (const set of active) scaleDown(set, replicasOf(set) - availableOf(set));
  const available = [...active, newSet].reduce((sum, set) => sum + availableOf(set), 0);
  removable = Math.min(removable, available - minAvailable);
  for (const set of active) scaleDown(set, planned.get(set) ?? 0);
  return new Map([...planned].filter(([set, replicas]) => replicas !== replicasOf(set)));
}

/** Whether the set has all of the Deployment's replicas, and they are available. */
const isSaturated = (set: OwnedSet, wanted: number): boolean =>
  availableOf(set) >= wanted &&
  replicasOf(set) === wanted &&
  Number(set.metadata.annotations?.[DESIRED_ANNOTATION]) === wanted;

/**
 * Adjusts the sets after the Deployment was scaled. A single active set gets all replicas. During a rollout, they are
 * shared in proportion to the sizes of the sets.
 */
function planScaling({ deployment, newSet, oldSets }: Rollout): ReplicasBySet {
  const wanted = replicasOf(deployment);
  const active = [...oldSets, ...(newSet ? [newSet] : [])].filter(isActive);
  const [only] = active.length > 0 ? active : newSet ? [newSet] : [];
  if (only && active.length <= 1) return changeTo(only, wanted);
  if (newSet && isSaturated(newSet, wanted)) return new Map(oldSets.filter(isActive).map((set) => [set, 0]));
  const allowed = wanted > 0 ? wanted + rolloutLimits(deployment).surge : 0;
  return scaleProportionally(deployment, active, allowed - totalReplicas(active), allowed);
}

/** Spreads `change` (positive or negative) over the sets by size. The largest also gets the rounding difference. */
function scaleProportionally(
  { spec, status }: Deployment,
  sets: readonly OwnedSet[],
  change: number,
  allowedTotal: number,
): ReplicasBySet {
  // Of equal sets, the newest comes first when growing, and the oldest when shrinking.
  const bySize = [...sets].sort((a, b) => replicasOf(b) - replicasOf(a) || -byCreation(a, b) * Math.sign(change));
  const planned = new Map<OwnedSet, number>();
  let undistributed = change;
  for (const set of bySize) {
    const size = replicasOf(set);
    const previousTotal = Number(set.metadata.annotations?.[MAX_ANNOTATION]) || (status?.replicas ?? 0);
    const proportionalSize =
      spec?.replicas === 0 ? 0 : previousTotal === 0 ? size : Math.round((size * allowedTotal) / previousTotal);
    const share =
      change > 0 ? Math.min(proportionalSize - size, undistributed) : Math.max(proportionalSize - size, undistributed);
    planned.set(set, size + share);
    undistributed -= share;
  }
  const [largest] = bySize;
  if (largest) planned.set(largest, Math.max(0, (planned.get(largest) ?? 0) + undistributed));
  return planned;
}
