/** Chooses which pods a ReplicaSet deletes when it scales down. */
import type { Pod } from "kubernetes-types/core/v1.js";
import type { Stored } from "../../machinery/types.ts";
import { isReady, podCondition } from "../harness/pods.ts";

const DELETION_COST = "controller.kubernetes.io/pod-deletion-cost";
const phases = ["Pending", "Unknown", "Running"];

const restarts = ({ status }: Pod) =>
  Math.max(0, ...(status?.containerStatuses ?? []).map(({ restartCount }) => restartCount));

/** The values by which pods are compared, most important first. The pod with the lower value is deleted first. */
function rank(pod: Stored<Pod>, podsPerNode: ReadonlyMap<string, number>): (number | string)[] {
  return [
    pod.spec?.nodeName ? 1 : 0,
    phases.indexOf(pod.status?.phase ?? "Pending"),
    isReady(pod) ? 1 : 0,
    Number(pod.metadata.annotations?.[DELETION_COST] ?? 0),
    -(podsPerNode.get(pod.spec?.nodeName ?? "") ?? 0),
    -Date.parse(podCondition(pod, "Ready")?.lastTransitionTime ?? "1970-01-01"),
    -restarts(pod),
    -Date.parse(pod.metadata.creationTimestamp),
    pod.metadata.name,
  ];
}

function compare(a: readonly (number | string)[], b: readonly (number | string)[]): number {
  const firstDifference = a.findIndex((value, i) => value !== b[i]);
  return firstDifference < 0 ? 0 : (a[firstDifference] as number) < (b[firstDifference] as number) ? -1 : 1;
}

/**
 * The pods to delete first, ranked as in Kubernetes: those without a node, not ready, with a low deletion cost, on the
 * same node as many others, and young ones.
 */
export function choosePodsToDelete(pods: readonly Stored<Pod>[], count: number): Stored<Pod>[] {
  const podsPerNode = new Map<string, number>();
  for (const { spec } of pods) podsPerNode.set(spec?.nodeName ?? "", (podsPerNode.get(spec?.nodeName ?? "") ?? 0) + 1);
  const ranked = pods.map((pod) => ({ pod, rank: rank(pod, podsPerNode) }));
  return ranked
    .sort((a, b) => compare(a.rank, b.rank))
    .slice(0, count)
    .map(({ pod }) => pod);
}
