/** The scheduler's affinity and anti-affinity checks. A domain is all nodes with one value of a `topologyKey` label. */
import { lookup } from "@coracle/base";
import type { Node, NodeSelectorTerm, Pod, PodAffinityTerm } from "kubernetes-types/core/v1.js";
import { hasLabels, type Labels, selects } from "../harness/selectors.ts";
import type { ClusterView, NodeView } from "./view.ts";

type NodeTest = (value: string | undefined, values: readonly string[]) => boolean;

const nodeTests: Readonly<Record<string, NodeTest>> = {
  In: (value, values) => value !== undefined && values.includes(value),
  NotIn: (value, values) => value === undefined || !values.includes(value),
  Exists: (value) => value !== undefined,
  DoesNotExist: (value) => value === undefined,
  Gt: (value, [bound]) => value !== undefined && Number(value) > Number(bound),
  Lt: (value, [bound]) => value !== undefined && Number(value) < Number(bound),
};

type NodeRequirements = NonNullable<NodeSelectorTerm["matchExpressions"]>;

const meetsRequirements = (requirements: NodeRequirements, labels: Labels) =>
  requirements.every(
    ({ key, operator, values = [] }) => lookup(nodeTests, operator)?.(lookup(labels, key), values) ?? false,
  );

/** All expressions of a term must hold. A term without expressions selects nothing. */
export function matchesNodeTerm({ matchExpressions = [], matchFields = [] }: NodeSelectorTerm, node: Node): boolean {
  if (matchExpressions.length + matchFields.length === 0) return false;
  const fields = { "metadata.name": node.metadata?.name ?? "" };
  return meetsRequirements(matchExpressions, node.metadata?.labels ?? {}) && meetsRequirements(matchFields, fields);
}

/** Whether the node satisfies the pod's nodeSelector and required node affinity. */
export function matchesNodeAffinity({ spec }: Pod, node: Node): boolean {
  const terms = spec?.affinity?.nodeAffinity?.requiredDuringSchedulingIgnoredDuringExecution?.nodeSelectorTerms;
  const isSelected = hasLabels(spec?.nodeSelector ?? {}, node.metadata?.labels);
  return isSelected && (terms?.some((term) => matchesNodeTerm(term, node)) ?? true);
}

type Cluster = Pick<ClusterView, "nodes" | "namespaces">;

/** Whether a term of `pod` applies to `other`. Without namespaces and selector, it is about the pod's own namespace. */
function termMatchesPod(term: PodAffinityTerm, pod: Pod, other: Pod, { namespaces }: Cluster): boolean {
  const otherNamespace = other.metadata?.namespace ?? "";
  const defaultsToOwnNamespace = !term.namespaces?.length && term.namespaceSelector === undefined;
  const isInNamespace =
    term.namespaces?.includes(otherNamespace) ||
    selects(term.namespaceSelector, namespaces?.get(otherNamespace)) ||
    (defaultsToOwnNamespace && otherNamespace === pod.metadata?.namespace);
  return isInNamespace && selects(term.labelSelector, other.metadata?.labels);
}

const domainOf = ({ node }: NodeView, key: string) => lookup(node.metadata?.labels, key);

/** The pods in the same domain as the node, such as its host or zone. */
function podsInDomain({ nodes }: Cluster, nodeView: NodeView, topologyKey: string): readonly Pod[] {
  const domain = domainOf(nodeView, topologyKey);
  if (domain === undefined) return [];
  return nodes.filter((other) => domainOf(other, topologyKey) === domain).flatMap(({ pods }) => pods);
}

/** How many pods in the node's domain the term applies to. */
export const countInDomain = (term: PodAffinityTerm, pod: Pod, cluster: Cluster, nodeView: NodeView) =>
  podsInDomain(cluster, nodeView, term.topologyKey).filter((other) => termMatchesPod(term, pod, other, cluster)).length;

const requiredAntiAffinity = ({ spec }: Pod): readonly PodAffinityTerm[] =>
  spec?.affinity?.podAntiAffinity?.requiredDuringSchedulingIgnoredDuringExecution ?? [];

export const breaksAntiAffinity = (pod: Pod, cluster: Cluster, nodeView: NodeView) =>
  requiredAntiAffinity(pod).some((term) => countInDomain(term, pod, cluster, nodeView) > 0);

/** Anti-affinity works both ways: a running pod may refuse to have the new one in its domain. */
export const breaksOthersAntiAffinity = (pod: Pod, cluster: Cluster, nodeView: NodeView) =>
  cluster.nodes.some((other) =>
    other.pods.some((running) =>
      requiredAntiAffinity(running).some((term) => {
        const domain = domainOf(other, term.topologyKey);
        return (
          domain !== undefined &&
          domain === domainOf(nodeView, term.topologyKey) &&
          termMatchesPod(term, running, pod, cluster)
        );
      }),
    ),
  );

/** Each required term needs a matching pod in the domain, except for a group's first pod if it matches itself. */
export function breaksAffinity(pod: Pod, cluster: Cluster, nodeView: NodeView): boolean {
  const terms = pod.spec?.affinity?.podAffinity?.requiredDuringSchedulingIgnoredDuringExecution ?? [];
  return terms.some((term) => {
    if (domainOf(nodeView, term.topologyKey) === undefined) return true;
    if (countInDomain(term, pod, cluster, nodeView) > 0) return false;
    const isFirst =
      termMatchesPod(term, pod, pod, cluster) &&
      !cluster.nodes.some(({ pods }) => pods.some((other) => termMatchesPod(term, pod, other, cluster)));
    return !isFirst;
  });
}
