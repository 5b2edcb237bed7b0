/** The scheduler's choice of a node for one pod, or the reason why none fits. */
import type { Pod } from "kubernetes-types/core/v1.js";
import { controllerOf } from "../harness/owners.ts";
import { countInDomain, matchesNodeTerm } from "./affinity.ts";
import { type FilterFailure, filters } from "./filters.ts";
import { spreadScore } from "./spread.ts";
import { toleratesAll } from "./taints.ts";
import type { ClaimView, ClusterView, NodeView } from "./view.ts";

export type SchedulingDecision =
  | { readonly node: string }
  /** Why no node is suitable, in Kubernetes' words. */
  | { readonly message: string }
  /** A claim is being provisioned. The pod is tried again when the claim changes. */
  | { readonly waitsFor: string };

export function decideNode(pod: Pod, cluster: ClusterView): SchedulingDecision {
  const { nodes, claims } = cluster;
  if (nodes.length === 0) return { message: "no nodes available to schedule pods" };
  const obstacle = claims.map(unusableClaimReason).find((found) => found !== undefined);
  if (obstacle && "waitsFor" in obstacle) return obstacle;
  if (obstacle) return { message: unschedulableMessage(nodes.length, [obstacle.reason], 0) };
  const failures = new Map(nodes.map((nodeView) => [nodeView, runFilters(pod, nodeView, cluster)]));
  const feasible = nodes.filter((nodeView) => failures.get(nodeView) === undefined);
  const best = feasible.length > 0 ? bestOf(pod, feasible, cluster) : undefined;
  if (best) return { node: best.node.metadata?.name ?? "" };
  return { message: summarizeFailures([...failures.values()]) };
}

/** Why a claim prevents the pod from running on any node. */
export function unusableClaimReason(view: ClaimView): { reason: string } | { waitsFor: string } | undefined {
  const { name, claim, isForeign } = view;
  if (!claim) return { reason: `persistentvolumeclaim ${JSON.stringify(name)} not found` };
  if (isForeign) return { reason: `PVC ${name} was not created for this pod (pod is not owner)` };
  if (claim.metadata?.deletionTimestamp)
    return { reason: `persistentvolumeclaim ${JSON.stringify(name)} is being deleted` };
  if (claim.spec?.volumeName && claim.status?.phase === "Bound") return undefined;
  const isProvisioned = claim.spec?.storageClassName !== "" && !claim.spec?.volumeName;
  return isProvisioned ? { waitsFor: name } : { reason: "pod has unbound immediate PersistentVolumeClaims" };
}

/** Why the pod can't run on the node. Undefined if it can. */
export function runFilters(pod: Pod, nodeView: NodeView, cluster: ClusterView): FilterFailure | undefined {
  for (const filter of filters) {
    const failure = filter(pod, nodeView, cluster);
    if (failure) return failure;
  }
  return undefined;
}

/**
 * Ranks nodes by taints that repel the pod, then by preferred affinity and spread, then by fewest pods of the same
 * owner, then by fewest pods, then by name.
 */
function bestOf(pod: Pod, feasible: readonly NodeView[], cluster: ClusterView): NodeView | undefined {
  const owner = controllerOf(pod)?.uid;
  const siblings = ({ pods }: NodeView) =>
    owner ? pods.filter((other) => controllerOf(other)?.uid === owner).length : 0;
  const ranked = feasible.map((nodeView) => ({
    nodeView,
    rank: [
      Number(!toleratesAll(pod, nodeView.node, ["PreferNoSchedule"])),
      -preference(pod, nodeView, cluster),
      spreadScore(pod, cluster.nodes, nodeView),
      siblings(nodeView),
      nodeView.pods.length,
    ],
  }));
  ranked.sort((a, b) => compare(a.rank, b.rank));
  return ranked[0]?.nodeView;
}

function compare(a: readonly number[], b: readonly number[]): number {
  const firstDifference = a.findIndex((value, i) => value !== b[i]);
  return firstDifference < 0 ? 0 : (a[firstDifference] as number) - (b[firstDifference] as number);
}

/** The sum of the weights of the pod's preferences that the node meets. */
function preference(pod: Pod, nodeView: NodeView, cluster: ClusterView): number {
  const { nodeAffinity, podAffinity, podAntiAffinity } = pod.spec?.affinity ?? {};
  let score = 0;
  for (const { weight, preference } of nodeAffinity?.preferredDuringSchedulingIgnoredDuringExecution ?? [])
    if (matchesNodeTerm(preference, nodeView.node)) score += weight;
  for (const { weight, podAffinityTerm } of podAffinity?.preferredDuringSchedulingIgnoredDuringExecution ?? [])
    score += weight * countInDomain(podAffinityTerm, pod, cluster, nodeView);
  for (const { weight, podAffinityTerm } of podAntiAffinity?.preferredDuringSchedulingIgnoredDuringExecution ?? [])
    score -= weight * countInDomain(podAffinityTerm, pod, cluster, nodeView);
  return score;
}

function summarizeFailures(failures: readonly (FilterFailure | undefined)[]): string {
  const counts = new Map<string, number>();
  for (const reason of failures.flatMap((failure) => failure?.reasons ?? []))
    counts.set(reason, (counts.get(reason) ?? 0) + 1);
  const resolvable = failures.filter((failure) => failure?.isResolvable).length;
  return unschedulableMessage(failures.length, formatCounts(counts), resolvable);
}

const formatCounts = (counts: ReadonlyMap<string, number>) =>
  [...counts]
    .filter(([, count]) => count > 0)
    .map(([reason, count]) => `${count} ${reason}`)
    .sort();

const ON_PREEMPTION = " no new claims to deallocate, preemption: ";

/** Cuts the part about preemption from a message, for a pod that is already preempting others. */
export const withoutPreemption = (message: string): string => message.split(ON_PREEMPTION)[0] ?? "";

/** The complete message that users know from kubectl. */
function unschedulableMessage(nodes: number, reasons: readonly string[], resolvable: number): string {
  const preemption = formatCounts(
    new Map([
      ["No preemption victims found for incoming pod", resolvable],
      ["Preemption is not helpful for scheduling", nodes - resolvable],
    ]),
  );
  const none = `0/${nodes} nodes are available`;
  return `${none}: ${reasons.join(", ")}.${ON_PREEMPTION}${none}: ${preemption.join(", ")}.`;
}
