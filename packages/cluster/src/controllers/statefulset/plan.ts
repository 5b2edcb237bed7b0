/**
 * Decides what a StatefulSet does next. With the policy OrderedReady, each step waits until all lower ordinals are
 * running, ready and available, so a plan creates or deletes at most one pod. With Parallel, it contains everything
 * that can be done now.
 */

import type { StatefulSet } from "kubernetes-types/apps/v1.js";
import type { Pod } from "kubernetes-types/core/v1.js";
import { isTerminated } from "../../machinery/pod-spec/phase.ts";
import type { Stored } from "../../machinery/types.ts";
import { resolveIntOrPercent } from "../harness/int-or-percent.ts";
import { isDeleting } from "../harness/owners.ts";
import { availableInMs, isRunningAndReady } from "../harness/pods.ts";
import { shortestDelay } from "../harness/queue.ts";
import { ordinalOf, ordinalRange, POD_INDEX_LABEL, POD_NAME_LABEL, revisionOf } from "./identity.ts";

export type Action =
  /** Create the ordinal's claims, then its pod. */
  | { readonly do: "create"; readonly ordinal: number; readonly revision: string }
  /** Create claims again that somebody deleted while a pending pod waits for them. */
  | { readonly do: "restore-claims"; readonly ordinal: number }
  | { readonly do: "restore-labels"; readonly pod: Stored<Pod>; readonly ordinal: number }
  | { readonly do: "delete"; readonly pod: Stored<Pod>; readonly why: "ended" | "scale-down" | "update" };

export interface ObservedStatefulSet {
  readonly set: StatefulSet;
  /** The pods that the set controls. */
  readonly pods: readonly Stored<Pod>[];
  /** Names of the revisions. */
  readonly currentRevision: string;
  readonly updateRevision: string;
  readonly now: number;
}

export interface Plan {
  readonly actions: readonly Action[];
  /** Milliseconds until a pod becomes available without any further change. */
  readonly againInMs?: number;
}

interface Replica {
  readonly ordinal: number;
  readonly pod: Stored<Pod> | undefined;
}

/** Sorts the set's pods: the wanted ordinals ascending, the surplus pods ("condemned" in Kubernetes) descending. */
function sortReplicas({ set, pods }: ObservedStatefulSet): {
  readonly wanted: Replica[];
  readonly condemned: Stored<Pod>[];
} {
  const { start, end } = ordinalRange(set);
  const byOrdinal = new Map(pods.map((pod) => [ordinalOf(set, pod) ?? -1, pod]));
  const wanted = Array.from({ length: end - start }, (_, i) => ({ ordinal: start + i, pod: byOrdinal.get(start + i) }));
  const condemned = [...byOrdinal]
    .filter(([ordinal]) => ordinal < start || ordinal >= end)
    .sort(([a], [b]) => b - a)
    .map(([, pod]) => pod);
  return { wanted, condemned };
}

/** Milliseconds until the pod counts as healthy: 0 if it is healthy, undefined if it must change first. */
const healthyInMs = ({ set, now }: ObservedStatefulSet, pod: Pod | undefined): number | undefined =>
  pod && !isDeleting(pod) && isRunningAndReady(pod)
    ? availableInMs(pod, set.spec?.minReadySeconds ?? 0, now)
    : undefined;

const isHealthy = (observed: ObservedStatefulSet, pod: Pod | undefined) => healthyInMs(observed, pod) === 0;

/** New pods below the partition get the current revision; all others get the updated one. */
function revisionFor({ set, currentRevision, updateRevision }: ObservedStatefulSet, ordinal: number): string {
  const { type = "RollingUpdate", rollingUpdate } = set.spec?.updateStrategy ?? {};
  const isHeldBack = type === "RollingUpdate" && ordinal < ordinalRange(set).start + (rollingUpdate?.partition ?? 0);
  return isHeldBack ? currentRevision : updateRevision;
}

/** What a single ordinal needs, regardless of the others. */
function ordinalAction(observed: ObservedStatefulSet, { ordinal, pod }: Replica): Action | undefined {
  if (!pod) return { do: "create", ordinal, revision: revisionFor(observed, ordinal) };
  if (isDeleting(pod)) return undefined;
  if (isTerminated(pod)) return { do: "delete", pod, why: "ended" };
  const { labels } = pod.metadata;
  if (labels?.[POD_NAME_LABEL] !== pod.metadata.name || labels?.[POD_INDEX_LABEL] !== String(ordinal))
    return { do: "restore-labels", pod, ordinal };
  return pod.status?.phase === "Pending" && !pod.spec?.nodeName ? { do: "restore-claims", ordinal } : undefined;
}

/** Surplus pods to delete now. In an ordered set only the highest, once all pods below it are healthy. */
function scaleDown(
  observed: ObservedStatefulSet,
  condemned: readonly Stored<Pod>[],
  firstUnhealthy: Pod | undefined,
): Action[] {
  const deletable = condemned.filter((pod) => !isDeleting(pod));
  if (!isOrdered(observed.set)) return deletable.map((pod) => ({ do: "delete", pod, why: "scale-down" }));
  const [highest] = condemned;
  if (!highest || isDeleting(highest)) return [];
  const isBlocked = !isHealthy(observed, highest) && highest !== firstUnhealthy;
  return isBlocked ? [] : [{ do: "delete", pod: highest, why: "scale-down" }];
}

/**
 * Outdated pods to delete now, from the highest ordinal down to the partition. As in Kubernetes 1.37, all that are
 * unavailable go at once, and the others within maxUnavailable. An ordered set gets here only if all are available.
 */
function rollOut(observed: ObservedStatefulSet, wanted: readonly Replica[]): Action[] {
  const { type = "RollingUpdate", rollingUpdate } = observed.set.spec?.updateStrategy ?? {};
  if (type !== "RollingUpdate") return [];
  const limit = resolveIntOrPercent(rollingUpdate?.maxUnavailable ?? 1, wanted.length, "up");
  const budget = Math.max(1, limit) - wanted.filter(({ pod }) => !isHealthy(observed, pod)).length;
  const outdated = wanted
    .slice(rollingUpdate?.partition ?? 0)
    .flatMap(({ pod }) => (pod && !isDeleting(pod) && revisionOf(pod) !== observed.updateRevision ? [pod] : []))
    .reverse();
  const unavailable = outdated.filter((pod) => !isHealthy(observed, pod));
  const available = outdated.filter((pod) => isHealthy(observed, pod)).slice(0, Math.max(0, budget));
  return [...unavailable, ...available].map((pod) => ({ do: "delete", pod, why: "update" }));
}

const isOrdered = (set: StatefulSet) => set.spec?.podManagementPolicy !== "Parallel";

interface Step {
  readonly actions: Action[];
  /** Whether the wanted ordinals need no more waiting, so that an update can go on. */
  readonly isSettled: boolean;
}

function planOrdered(observed: ObservedStatefulSet, wanted: readonly Replica[]): Step {
  const repairs: Action[] = [];
  for (const replica of wanted) {
    const action = ordinalAction(observed, replica);
    if (action?.do === "create" || action?.do === "delete") return { actions: [...repairs, action], isSettled: false };
    if (action) repairs.push(action);
    if (!isHealthy(observed, replica.pod)) return { actions: repairs, isSettled: false };
  }
  return { actions: repairs, isSettled: true };
}

function planParallel(observed: ObservedStatefulSet, wanted: readonly Replica[]): Step {
  const actions = wanted.map((replica) => ordinalAction(observed, replica)).filter((action) => action !== undefined);
  return { actions, isSettled: !actions.some(({ do: verb }) => verb === "create" || verb === "delete") };
}

/** The unhealthy pod with the lowest ordinal. Surplus pods come after the wanted ones. */
function findFirstUnhealthy(
  observed: ObservedStatefulSet,
  wanted: readonly Replica[],
  condemned: readonly Pod[],
): Pod | undefined {
  const byOrdinal = [...wanted.map(({ pod }) => pod), ...[...condemned].reverse()];
  return byOrdinal.find((pod) => pod !== undefined && !isHealthy(observed, pod));
}

/** Decides the next actions, in order. */
export function planStatefulSet(observed: ObservedStatefulSet): Plan {
  if (isDeleting(observed.set)) return { actions: [] };
  const { wanted, condemned } = sortReplicas(observed);
  const againInMs = shortestDelay(observed.pods.map((pod) => healthyInMs(observed, pod)));
  const { actions, isSettled } = isOrdered(observed.set)
    ? planOrdered(observed, wanted)
    : planParallel(observed, wanted);
  if (isSettled || !isOrdered(observed.set)) {
    actions.push(...scaleDown(observed, condemned, findFirstUnhealthy(observed, wanted, condemned)));
    if (isSettled && (condemned.length === 0 || !isOrdered(observed.set))) actions.push(...rollOut(observed, wanted));
  }
  return { actions, ...(againInMs !== undefined && { againInMs }) };
}
