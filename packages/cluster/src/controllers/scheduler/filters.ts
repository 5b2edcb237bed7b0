/** The reasons why a pod can't run on a node, in the order and words of Kubernetes' scheduler plugins. */
import type { Container, Pod, Taint } from "kubernetes-types/core/v1.js";
import {
  breaksAffinity,
  breaksAntiAffinity,
  breaksOthersAntiAffinity,
  matchesNodeAffinity,
  matchesNodeTerm,
} from "./affinity.ts";
import { breaksSpread } from "./spread.ts";
import { isTolerated, toleratesAll } from "./taints.ts";
import {
  allocatableOf,
  type ClusterView,
  extendedAllocatable,
  extendedRequest,
  extendedRequests,
  type NodeView,
  podRequests,
  requestedOn,
} from "./view.ts";

export interface FilterFailure {
  readonly reasons: readonly string[];
  /** Whether removing other pods from the node could help. The message about preemption distinguishes the two cases. */
  readonly isResolvable: boolean;
}

type Filter = (pod: Pod, nodeView: NodeView, cluster: ClusterView) => FilterFailure | undefined;

const rejectIf =
  (
    test: (pod: Pod, nodeView: NodeView, cluster: ClusterView) => boolean,
    reason: string,
    isResolvable = false,
  ): Filter =>
  (...args) =>
    test(...args) ? { reasons: [reason], isResolvable } : undefined;

const cordonTaint: Taint = { key: "node.kubernetes.io/unschedulable", effect: "NoSchedule" };

const hostPorts = ({ spec }: Pod) =>
  (spec?.containers ?? [])
    .flatMap(({ ports = [] }: Container) => ports)
    .filter(({ hostPort }) => hostPort)
    .map(({ hostPort, protocol = "TCP", hostIP = "" }) => ({ port: `${protocol} ${hostPort}`, address: hostIP }));

/** A port that is bound on all addresses conflicts with the same port on any address. */
const isWildcard = (address: string): boolean => address === "" || address === "0.0.0.0" || address === "::";

export function hasTakenPort(pod: Pod, { pods }: NodeView): boolean {
  const wanted = hostPorts(pod);
  if (wanted.length === 0) return false;
  const taken = pods.flatMap(hostPorts);
  return wanted.some(({ port, address }) =>
    taken.some(
      (other) => other.port === port && (other.address === address || isWildcard(other.address) || isWildcard(address)),
    ),
  );
}

const fitsResources: Filter = (pod, nodeView) => {
  const requested = podRequests(pod);
  const used = requestedOn(nodeView);
  const allocatable = allocatableOf(nodeView.node);
  const reasons = [
    nodeView.pods.length + 1 > allocatable.pods && "Too many pods",
    requested.cpu > 0 && used.cpu + requested.cpu > allocatable.cpu && "Insufficient cpu",
    requested.memory > 0 && used.memory + requested.memory > allocatable.memory && "Insufficient memory",
    ...extendedRequests(pod).map(([name, amount]) => {
      const free =
        extendedAllocatable(nodeView.node, name) -
        nodeView.pods.reduce((sum, other) => sum + extendedRequest(other, name), 0);
      return amount > free && `Insufficient ${name}`;
    }),
  ].filter((reason) => reason !== false);
  const isResolvable =
    requested.cpu <= allocatable.cpu &&
    requested.memory <= allocatable.memory &&
    extendedRequests(pod).every(([name, amount]) => amount <= extendedAllocatable(nodeView.node, name));
  return reasons.length > 0 ? { reasons, isResolvable } : undefined;
};

/** A bound volume may only be accessible from some nodes. */
const cannotReachVolume = (_: Pod, { node }: NodeView, { claims }: ClusterView) =>
  claims.some(({ volume }) => {
    const terms = volume?.spec?.nodeAffinity?.required?.nodeSelectorTerms;
    return terms !== undefined && !terms.some((term) => matchesNodeTerm(term, node));
  });

/** The first filter that rejects a node determines the node's reason. */
export const filters: readonly Filter[] = [
  rejectIf(
    (pod, { node }) => node.spec?.unschedulable === true && !isTolerated(pod, cordonTaint),
    "node(s) were unschedulable",
  ),
  rejectIf(
    (pod, { node }) => !toleratesAll(pod, node, ["NoSchedule", "NoExecute"]),
    "node(s) had untolerated taint(s)",
  ),
  rejectIf((pod, { node }) => !matchesNodeAffinity(pod, node), "node(s) didn't match Pod's node affinity/selector"),
  rejectIf(hasTakenPort, "node(s) didn't have free ports for the requested pod ports", true),
  fitsResources,
  rejectIf(
    ({ spec }) => ((spec as { resourceClaims?: readonly unknown[] } | undefined)?.resourceClaims?.length ?? 0) > 0,
    "cannot allocate all claims",
  ),
  rejectIf(cannotReachVolume, "node(s) didn't match PersistentVolume's node affinity"),
  rejectIf(
    (pod, nodeView, { nodes }) => breaksSpread(pod, nodes, nodeView),
    "node(s) didn't match pod topology spread constraints",
    true,
  ),
  rejectIf(
    (pod, nodeView, cluster) => breaksAffinity(pod, cluster, nodeView),
    "node(s) didn't match pod affinity rules",
  ),
  rejectIf(
    (pod, nodeView, cluster) => breaksAntiAffinity(pod, cluster, nodeView),
    "node(s) didn't match pod anti-affinity rules",
    true,
  ),
  rejectIf(
    (pod, nodeView, cluster) => breaksOthersAntiAffinity(pod, cluster, nodeView),
    "node(s) didn't satisfy existing pods anti-affinity rules",
    true,
  ),
];
