/**
 * The kubelet's admission check of a new pod. The scheduler has checked the same, but pods that name their node bypass
 * the scheduler. As in Kubernetes, a refused pod fails permanently.
 */
import type { Node, Pod } from "kubernetes-types/core/v1.js";
import { matchesNodeAffinity } from "../controllers/scheduler/affinity.ts";
import { hasTakenPort } from "../controllers/scheduler/filters.ts";
import { toleratesAll } from "../controllers/scheduler/taints.ts";
import {
  allocatableOf,
  extendedAllocatable,
  extendedRequest,
  extendedRequests,
  type NodeView,
  podRequests,
  requestedOn,
} from "../controllers/scheduler/view.ts";
import { isTerminated } from "../machinery/pod-spec/phase.ts";
import type { Registry, Stored } from "../machinery/types.ts";

export interface AdmissionFailure {
  readonly reason: string;
  readonly message: string;
}

/** Why the pod's node refuses it. `hasAccepted` tells which other pods were admitted, and so use resources. */
export function admissionFailureOf(
  pod: Pod,
  registry: Registry,
  hasAccepted: (uid: string) => boolean,
): AdmissionFailure | undefined {
  const node: Node | undefined = registry.get("nodes", "", pod.spec?.nodeName ?? "");
  if (node === undefined) return undefined;
  const isOther = (other: Stored<Pod>) =>
    other.spec?.nodeName === pod.spec?.nodeName &&
    other.metadata.uid !== pod.metadata?.uid &&
    !isTerminated(other) &&
    hasAccepted(other.metadata.uid);
  return admissionFailureOn(pod, { node, pods: registry.list("pods").filter(isOther) });
}

export function admissionFailureOn(pod: Pod, nodeView: NodeView): AdmissionFailure | undefined {
  const exceeded = demands(pod, nodeView).find(
    ({ requested, used, allocatable }) => requested > 0 && used + requested > allocatable,
  );
  if (exceeded !== undefined) {
    const { resource, requested, used, allocatable } = exceeded;
    const amounts = `requested: ${requested}, used: ${used}, capacity: ${allocatable}`;
    return rejection(`OutOf${resource}`, `Node didn't have enough resource: ${resource}, ${amounts}`);
  }
  const [name, why] = predicates.find(([, , isBroken]) => isBroken(pod, nodeView)) ?? [];
  return name === undefined ? undefined : rejection(name, `Predicate ${name} failed: ${why}`);
}

const rejection = (reason: string, message: string): AdmissionFailure => ({
  reason,
  message: `Pod was rejected: ${message}`,
});

const predicates: readonly (readonly [string, string, (pod: Pod, nodeView: NodeView) => boolean])[] = [
  [
    "NodeAffinity",
    "node(s) didn't match Pod's node affinity/selector",
    (pod, { node }) => !matchesNodeAffinity(pod, node),
  ],
  ["NodePorts", "node(s) didn't have free ports for the requested pod ports", hasTakenPort],
  [
    "TaintToleration",
    "node(s) had taints that the pod didn't tolerate",
    (pod, { node }) => !toleratesAll(pod, node, ["NoExecute"]),
  ],
];

interface ResourceDemand {
  readonly resource: string;
  readonly requested: number;
  readonly used: number;
  readonly allocatable: number;
}

function demands(pod: Pod, nodeView: NodeView): readonly ResourceDemand[] {
  const [requested, used, allocatable] = [podRequests(pod), requestedOn(nodeView), allocatableOf(nodeView.node)];
  const others = extendedRequests(pod)
    // As in Kubernetes, extended resources that the node doesn't know are not checked.
    .filter(([resource]) => nodeView.node.status?.allocatable?.[resource] !== undefined)
    .map(([resource, amount]) => ({
      resource,
      requested: amount,
      used: nodeView.pods.reduce((sum, other) => sum + extendedRequest(other, resource), 0),
      allocatable: extendedAllocatable(nodeView.node, resource),
    }));
  return [
    { resource: "pods", requested: 1, used: nodeView.pods.length, allocatable: allocatable.pods },
    { resource: "cpu", requested: requested.cpu, used: used.cpu, allocatable: allocatable.cpu },
    { resource: "memory", requested: requested.memory, used: used.memory, allocatable: allocatable.memory },
    ...others,
  ];
}
