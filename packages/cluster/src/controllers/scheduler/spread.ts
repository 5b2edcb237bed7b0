/** The scheduler's checks of `topologySpreadConstraints`. A domain is a topology domain, such as a zone. */
import { lookup } from "@coracle/base";
import type { Pod, TopologySpreadConstraint } from "kubernetes-types/core/v1.js";
import { selects } from "../harness/selectors.ts";
import { matchesNodeAffinity } from "./affinity.ts";
import { toleratesAll } from "./taints.ts";
import type { NodeView } from "./view.ts";

/** Whether the node counts towards the skew, according to nodeAffinityPolicy and nodeTaintsPolicy. */
const isNodeIncluded = (
  { nodeAffinityPolicy, nodeTaintsPolicy }: TopologySpreadConstraint,
  pod: Pod,
  { node }: NodeView,
): boolean =>
  (nodeAffinityPolicy === "Ignore" || matchesNodeAffinity(pod, node)) &&
  (nodeTaintsPolicy !== "Honor" || toleratesAll(pod, node, ["NoSchedule", "NoExecute"]));

type Counts = ReadonlyMap<string, number>;

/** A cache, since a scheduling decision needs the same counts for every node. */
const countsCache = new WeakMap<readonly NodeView[], WeakMap<TopologySpreadConstraint, Counts>>();

function countsOf(constraint: TopologySpreadConstraint, pod: Pod, nodes: readonly NodeView[]): Counts {
  const countsByConstraint = countsCache.get(nodes) ?? new WeakMap<TopologySpreadConstraint, Counts>();
  countsCache.set(nodes, countsByConstraint);
  const counts = countsByConstraint.get(constraint) ?? countByDomain(constraint, pod, nodes);
  countsByConstraint.set(constraint, counts);
  return counts;
}

function countByDomain(constraint: TopologySpreadConstraint, pod: Pod, nodes: readonly NodeView[]): Counts {
  const { topologyKey, labelSelector } = constraint;
  const byDomain = new Map<string, number>();
  for (const nodeView of nodes) {
    const domain = lookup(nodeView.node.metadata?.labels, topologyKey);
    if (domain === undefined || !isNodeIncluded(constraint, pod, nodeView)) continue;
    const matching = nodeView.pods.filter(
      ({ metadata }) =>
        metadata?.namespace === pod.metadata?.namespace &&
        metadata?.deletionTimestamp === undefined &&
        selects(labelSelector, metadata?.labels),
    );
    byDomain.set(domain, (byDomain.get(domain) ?? 0) + matching.length);
  }
  return byDomain;
}

const constraintsOf = ({ spec }: Pod, whenUnsatisfiable: string): readonly TopologySpreadConstraint[] =>
  (spec?.topologySpreadConstraints ?? []).filter((each) => each.whenUnsatisfiable === whenUnsatisfiable);

/**
 * Whether the pod would violate a spread constraint on this node: its domain would have more than maxSkew pods above
 * the emptiest one. If there are fewer than minDomains domains, the missing ones count as empty.
 */
export function breaksSpread(pod: Pod, nodes: readonly NodeView[], nodeView: NodeView): boolean {
  return constraintsOf(pod, "DoNotSchedule").some((constraint) => {
    const { topologyKey, labelSelector, maxSkew, minDomains = 1 } = constraint;
    const domain = lookup(nodeView.node.metadata?.labels, topologyKey);
    if (domain === undefined) return true;
    const byDomain = countsOf(constraint, pod, nodes);
    const fewest = byDomain.size < minDomains ? 0 : Math.min(...byDomain.values());
    const selfMatch = selects(labelSelector, pod.metadata?.labels) ? 1 : 0;
    return (byDomain.get(domain) ?? 0) + selfMatch - fewest > maxSkew;
  });
}

/**
 * How many matching pods are in the node's domains, for constraints that the scheduler only tries to meet. A node outside
 * all domains is the last choice.
 */
export const spreadScore = (pod: Pod, nodes: readonly NodeView[], nodeView: NodeView): number =>
  constraintsOf(pod, "ScheduleAnyway")
    .map((constraint) => {
      const domain = lookup(nodeView.node.metadata?.labels, constraint.topologyKey);
      if (domain === undefined) return Number.POSITIVE_INFINITY;
      return countsOf(constraint, pod, nodes).get(domain) ?? 0;
    })
    .reduce((sum, count) => sum + count, 0);
