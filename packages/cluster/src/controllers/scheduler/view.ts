/** The scheduler's snapshot of nodes, pods and claims, and the sums of their resource requests. */
import type { Node, PersistentVolume, PersistentVolumeClaim, Pod } from "kubernetes-types/core/v1.js";
import type { PodDisruptionBudget } from "kubernetes-types/policy/v1.js";
import { podTotal } from "../../machinery/pod-spec/total.ts";
import { quantityMilli, quantityValue } from "../../machinery/quantity.ts";
import type { ApiObject } from "../../machinery/types.ts";
import type { Labels } from "../harness/selectors.ts";

/** A node and the pods on it that have not ended. */
export interface NodeView {
  readonly node: Node;
  readonly pods: readonly Pod[];
}

/** A claim that the pod refers to. The claim and its volume may not exist. */
export interface ClaimView {
  readonly name: string;
  readonly claim: PersistentVolumeClaim | undefined;
  readonly volume: PersistentVolume | undefined;
  /** Whether the claim has the name of an ephemeral volume's claim, but was not created for the pod. */
  readonly isForeign?: boolean;
}

/** Everything that a scheduling decision depends on. */
export interface ClusterView {
  readonly nodes: readonly NodeView[];
  readonly claims: readonly ClaimView[];
  /** The labels of namespaces by their names. */
  readonly namespaces?: ReadonlyMap<string, Labels>;
  /** Only preemption asks for them. */
  readonly budgets?: readonly PodDisruptionBudget[];
}

/** Amounts in the units used for comparisons: millicores and bytes. */
export interface Requests {
  readonly cpu: number;
  readonly memory: number;
}

const sum = (a: Requests, b: Requests): Requests => ({ cpu: a.cpu + b.cpu, memory: a.memory + b.memory });

/** What a pod asks for: CPU and memory, and other resources by name, such as devices. */
interface PodRequests extends Requests {
  readonly others: ReadonlyMap<string, number>;
}

/** A cache by pod spec: each decision looks at all pods, and a stored pod never changes. */
const requestsCache = new WeakMap<object, PodRequests>();

function allRequestsOf({ spec }: Pod): PodRequests {
  const cached = spec && requestsCache.get(spec);
  if (cached) return cached;
  const { cpu = "0", memory = "0", ...others } = podTotal(spec as ApiObject | undefined, "requests");
  const requests = {
    cpu: quantityMilli(cpu),
    memory: quantityValue(memory),
    others: new Map(Object.entries(others).map(([name, amount]) => [name, quantityValue(amount)])),
  };
  if (spec) requestsCache.set(spec, requests);
  return requests;
}

export const podRequests = (pod: Pod): Requests => allRequestsOf(pod);

export const requestedOn = ({ pods }: NodeView): Requests => pods.map(podRequests).reduce(sum, { cpu: 0, memory: 0 });

/** What a node offers. A resource that the node does not report is unlimited. */
export const allocatableOf = ({ status }: Node): Requests & { readonly pods: number } => {
  const { cpu, memory, pods } = status?.allocatable ?? {};
  return {
    cpu: cpu === undefined ? Number.POSITIVE_INFINITY : quantityMilli(cpu),
    memory: memory === undefined ? Number.POSITIVE_INFINITY : quantityValue(memory),
    pods: pods === undefined ? Number.POSITIVE_INFINITY : quantityValue(pods),
  };
};

/** How much of a resource other than CPU and memory a pod asks for, such as a device. */
export const extendedRequest = (pod: Pod, resource: string): number => allRequestsOf(pod).others.get(resource) ?? 0;

export const extendedRequests = (pod: Pod): readonly (readonly [name: string, amount: number])[] => [
  ...allRequestsOf(pod).others,
];

/** Extended resources have a domain, and exist only where a node reports them. Others are unlimited by default. */
export function extendedAllocatable({ status }: Node, resource: string): number {
  const reported = status?.allocatable?.[resource];
  if (reported !== undefined) return quantityValue(reported);
  return resource.includes("/") || resource.startsWith("hugepages-") ? 0 : Number.POSITIVE_INFINITY;
}
