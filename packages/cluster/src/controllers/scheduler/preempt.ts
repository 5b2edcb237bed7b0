/** Preemption: finds the node on which evicting pods of the lowest priority makes room for a pod. Pure. */
import type { Pod } from "kubernetes-types/core/v1.js";
import type { PodDisruptionBudget } from "kubernetes-types/policy/v1.js";
import { matchesSelector, selectorOf } from "../../machinery/selectors.ts";
import type { Stored } from "../../machinery/types.ts";
import { isDeleting } from "../harness/owners.ts";
import { runFilters, unusableClaimReason } from "./decide.ts";
import type { ClusterView, NodeView } from "./view.ts";

export interface Preemption {
  readonly node: string;
  /** The pods that must end. */
  readonly victims: readonly Stored<Pod>[];
}

interface Candidate extends Preemption {
  /** How many victims a PodDisruptionBudget would protect from eviction. */
  readonly violations: number;
}

export const priorityOf = ({ spec }: Pod): number => spec?.priority ?? 0;

/** Undefined if the pod may not preempt others, if that would not help, or if its victims are ending already. */
export function choosePreemption(pod: Pod, cluster: ClusterView): Preemption | undefined {
  const isPointless = cluster.claims.some(unusableClaimReason) || awaitsVictims(pod, cluster);
  if (pod.spec?.preemptionPolicy === "Never" || isPointless) return undefined;
  const candidates = cluster.nodes.flatMap((nodeView) => {
    const found = victimsOn(nodeView, pod, cluster);
    return found === undefined ? [] : [{ node: nodeView.node.metadata?.name ?? "", ...found }];
  });
  return candidates.sort(byDisruption)[0];
}

/** Whether pods on the node that is reserved for this one are still ending. */
export const awaitsVictims = (pod: Pod, { nodes }: ClusterView): boolean =>
  nodes
    .filter(({ node }) => node.metadata?.name === pod.status?.nominatedNodeName)
    .some(({ pods }) => pods.some((other) => isDeleting(other as Stored<Pod>) && priorityOf(other) < priorityOf(pod)));

/**
 * Assumes that all pods of lower priority are gone, then puts each back if the pod still fits: first those that a
 * disruption budget protects, then by priority. The rest are the victims. Undefined if the pod does not fit even
 * without any of them.
 */
function victimsOn(nodeView: NodeView, pod: Pod, cluster: ClusterView): Omit<Candidate, "node"> | undefined {
  const fitsBeside = (pods: readonly Pod[]): boolean => {
    const changed = { ...nodeView, pods };
    const nodes = cluster.nodes.map((each) => (each === nodeView ? changed : each));
    return runFilters(pod, changed, { ...cluster, nodes }) === undefined;
  };
  const kept = nodeView.pods.filter((other) => priorityOf(other) >= priorityOf(pod));
  const lower = nodeView.pods.filter((other) => priorityOf(other) < priorityOf(pod)) as readonly Stored<Pod>[];
  if (lower.length === 0 || !fitsBeside(kept)) return undefined;
  const victims: Stored<Pod>[] = [];
  const inOrder = lower.toSorted(byImportance);
  const budgetProtected = protectedPods(inOrder, cluster.budgets ?? []);
  for (const other of [...budgetProtected, ...inOrder.filter((each) => !budgetProtected.has(each))]) {
    if (fitsBeside([...kept, other])) kept.push(other);
    else victims.push(other);
  }
  return { victims, violations: victims.filter((each) => budgetProtected.has(each)).length };
}

/** The pods that their budgets would no longer allow to evict, if all were evicted in this order. */
function protectedPods(pods: readonly Stored<Pod>[], budgets: readonly PodDisruptionBudget[]): Set<Stored<Pod>> {
  const found = new Set<Stored<Pod>>();
  for (const { metadata, spec, status } of budgets) {
    const selector = selectorOf(spec?.selector);
    // The scheduler of Kubernetes ignores budgets that select all pods, though evictions obey them.
    if (selector.length === 0) continue;
    const isCovered = (pod: Stored<Pod>) =>
      pod.metadata.namespace === metadata?.namespace &&
      matchesSelector(selector, pod.metadata.labels) &&
      !Object.hasOwn(status?.disruptedPods ?? {}, pod.metadata.name);
    for (const pod of pods.filter(isCovered).slice(status?.disruptionsAllowed ?? 0)) found.add(pod);
  }
  return found;
}

/** Higher priority first, then the older pod. */
const byImportance = (a: Stored<Pod>, b: Stored<Pod>): number =>
  priorityOf(b) - priorityOf(a) || Date.parse(a.metadata.creationTimestamp) - Date.parse(b.metadata.creationTimestamp);

const highestVictimPriority = ({ victims }: Preemption): number => Math.max(...victims.map(priorityOf));

const byDisruption = (a: Candidate, b: Candidate): number =>
  a.violations - b.violations ||
  highestVictimPriority(a) - highestVictimPriority(b) ||
  a.victims.length - b.victims.length ||
  (a.node < b.node ? -1 : 1);
