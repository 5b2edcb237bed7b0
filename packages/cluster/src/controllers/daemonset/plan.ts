/** Decides on which nodes a DaemonSet's pods belong, and which to create and delete next. Pure. */
import type { DaemonSet, DaemonSetStatus } from "kubernetes-types/apps/v1.js";
import type { Node, Pod, PodTemplateSpec, Toleration } from "kubernetes-types/core/v1.js";
import { isTerminated } from "../../machinery/pod-spec/phase.ts";
import type { Stored } from "../../machinery/types.ts";
import { resolveIntOrPercent } from "../harness/int-or-percent.ts";
import { isDeleting } from "../harness/owners.ts";
import { isAvailable, isReady, podFromTemplate } from "../harness/pods.ts";
import { matchesNodeAffinity } from "../scheduler/affinity.ts";
import { tolerates } from "../scheduler/taints.ts";

export const HASH_LABEL = "controller-revision-hash";

/** Daemon pods stay on nodes that have problems. */
const tolerations: readonly Toleration[] = [
  { key: "node.kubernetes.io/not-ready", operator: "Exists", effect: "NoExecute" },
  { key: "node.kubernetes.io/unreachable", operator: "Exists", effect: "NoExecute" },
  { key: "node.kubernetes.io/disk-pressure", operator: "Exists", effect: "NoSchedule" },
  { key: "node.kubernetes.io/memory-pressure", operator: "Exists", effect: "NoSchedule" },
  { key: "node.kubernetes.io/pid-pressure", operator: "Exists", effect: "NoSchedule" },
  { key: "node.kubernetes.io/unschedulable", operator: "Exists", effect: "NoSchedule" },
];

export interface ObservedDaemonSet {
  readonly set: DaemonSet;
  readonly nodes: readonly Stored<Node>[];
  readonly pods: readonly Stored<Pod>[];
  /** The hash of the current template. */
  readonly hash: string;
  readonly now: number;
}

export interface DaemonPlan {
  /** The names of nodes that need a pod. */
  readonly create: readonly string[];
  readonly remove: readonly Stored<Pod>[];
}

/** The node that a pod is for: the one it runs on, or the one that its affinity names. */
function nodeOf({ spec }: Pod): string | undefined {
  const terms = spec?.affinity?.nodeAffinity?.requiredDuringSchedulingIgnoredDuringExecution?.nodeSelectorTerms;
  return spec?.nodeName || terms?.[0]?.matchFields?.[0]?.values?.[0];
}

/** Whether a daemon pod may start on the node, and whether one that already runs there may stay. */
function nodeShouldRunDaemonPod(
  { set }: ObservedDaemonSet,
  node: Node,
): { readonly mayStart: boolean; readonly mayStay: boolean } {
  const template: Pod = { spec: set.spec?.template.spec ?? { containers: [] } };
  const effective = [...(template.spec?.tolerations ?? []), ...tolerations];
  const untolerated = (node.spec?.taints ?? []).filter((taint) => !effective.some((each) => tolerates(each, taint)));
  const isSelected = matchesNodeAffinity(template, node);
  return {
    mayStart: isSelected && !untolerated.some(({ effect }) => effect !== "PreferNoSchedule"),
    mayStay: isSelected && !untolerated.some(({ effect }) => effect === "NoExecute"),
  };
}

const isCurrent = (pod: Pod, hash: string) => pod.metadata?.labels?.[HASH_LABEL] === hash;

/** Replaces outdated pods by deleting them first. At most maxUnavailable nodes are without an available pod at a time. */
function deleteFirst(observed: ObservedDaemonSet, maxUnavailable: number): DaemonPlan {
  const pods = observed.pods.filter((pod) => !isDeleting(pod));
  const availablePods = pods.filter((pod) => isPodAvailable(observed, pod));
  const unavailable = desiredNodeCount(observed) - new Set(availablePods.map(nodeOf)).size;
  const outdatedPods = pods.filter((pod) => !isCurrent(pod, observed.hash));
  const working = outdatedPods.filter((pod) => availablePods.includes(pod));
  const broken = outdatedPods.filter((pod) => !availablePods.includes(pod));
  return { create: [], remove: [...broken, ...working.slice(0, Math.max(0, maxUnavailable - unavailable))] };
}

/**
 * Replaces outdated pods by starting a new one beside each, and deleting the old one once the new one is available. At
 * most maxSurge nodes have two pods at a time, not counting those whose old pod is unavailable anyway.
 */
function createFirst(observed: ObservedDaemonSet, maxSurge: number): DaemonPlan {
  const create: string[] = [];
  const remove: Stored<Pod>[] = [];
  const waiting: string[] = [];
  let surge = 0;
  for (const node of observed.nodes) {
    const { name } = node.metadata;
    const pods = observed.pods.filter((pod) => nodeOf(pod) === name && !isDeleting(pod));
    const outdated = pods.find((pod) => !isCurrent(pod, observed.hash));
    const current = pods.find((pod) => isCurrent(pod, observed.hash));
    if (outdated === undefined) continue;
    if (current !== undefined) {
      if (isPodAvailable(observed, current) || !isReady(outdated)) remove.push(outdated);
      else surge++;
    } else if (nodeShouldRunDaemonPod(observed, node).mayStart)
      (isPodAvailable(observed, outdated) ? waiting : create).push(name);
  }
  return { create: [...create, ...waiting.slice(0, Math.max(0, maxSurge - surge))], remove };
}

const isPodAvailable = ({ set, now }: ObservedDaemonSet, pod: Stored<Pod>) =>
  isAvailable(pod, set.spec?.minReadySeconds ?? 0, now);

export function planDaemonSet(observed: ObservedDaemonSet): DaemonPlan {
  const { type = "RollingUpdate", rollingUpdate } = observed.set.spec?.updateStrategy ?? {};
  const resolve = (amount: number | string) => resolveIntOrPercent(amount, desiredNodeCount(observed), "up");
  const maxSurge = type === "RollingUpdate" ? resolve(rollingUpdate?.maxSurge ?? 0) : 0;
  const plans = [placePods(observed, maxSurge > 0)];
  if (maxSurge > 0) plans.push(createFirst(observed, maxSurge));
  else if (type === "RollingUpdate") plans.push(deleteFirst(observed, resolve(rollingUpdate?.maxUnavailable ?? 1)));
  return { create: plans.flatMap(({ create }) => create), remove: [...new Set(plans.flatMap(({ remove }) => remove))] };
}

/** Gives each node one pod, or none. With `allowsSurge`, a node may have an outdated pod and a current one. */
function placePods(observed: ObservedDaemonSet, allowsSurge: boolean): DaemonPlan {
  const create: string[] = [];
  const names = new Set(observed.nodes.map(({ metadata }) => metadata.name));
  const remove = observed.pods.filter(
    (pod) => !isDeleting(pod) && (isTerminated(pod) || !names.has(nodeOf(pod) ?? "")),
  );
  for (const node of observed.nodes) {
    const podsOnNode = observed.pods.filter((pod) => nodeOf(pod) === node.metadata.name);
    const { mayStart, mayStay } = nodeShouldRunDaemonPod(observed, node);
    if (mayStart && podsOnNode.length === 0) create.push(node.metadata.name);
    const pods = podsOnNode.filter((pod) => !isDeleting(pod));
    const groups = allowsSurge
      ? [true, false].map((wanted) => pods.filter((pod) => isCurrent(pod, observed.hash) === wanted))
      : [pods];
    remove.push(...groups.flatMap((group) => group.slice(mayStay ? 1 : 0)));
  }
  return { create, remove };
}

const desiredNodeCount = (observed: ObservedDaemonSet) =>
  observed.nodes.filter((node) => nodeShouldRunDaemonPod(observed, node).mayStart).length;

export function daemonSetStatus(observed: ObservedDaemonSet): DaemonSetStatus {
  const { set, nodes, hash } = observed;
  const targetNodes = new Set(
    nodes.filter((node) => nodeShouldRunDaemonPod(observed, node).mayStart).map(({ metadata }) => metadata.name),
  );
  const nodesWith = (test: (pod: Stored<Pod>) => boolean) =>
    new Set(
      observed.pods
        .filter((pod) => !isDeleting(pod) && pod.spec?.nodeName && test(pod))
        .map(({ spec }) => spec?.nodeName),
    );
  const count = (test: (pod: Stored<Pod>) => boolean) =>
    [...nodesWith(test)].filter((name) => targetNodes.has(name ?? "")).length;
  const numberAvailable = count((pod) => isPodAvailable(observed, pod));
  return {
    desiredNumberScheduled: targetNodes.size,
    currentNumberScheduled: count(() => true),
    numberMisscheduled: [...nodesWith(() => true)].filter((name) => !targetNodes.has(name ?? "")).length,
    numberReady: count(isReady),
    updatedNumberScheduled: count((pod) => isCurrent(pod, hash)),
    ...(numberAvailable > 0 && { numberAvailable }),
    ...(targetNodes.size > numberAvailable && { numberUnavailable: targetNodes.size - numberAvailable }),
    observedGeneration: set.metadata?.generation,
  };
}

/** The daemon pod for one node. Its node affinity allows the scheduler no other node. */
export function daemonPod(set: Stored<DaemonSet>, template: PodTemplateSpec, node: string, hash: string): Pod {
  const pod = podFromTemplate(set, template, { generateName: `${set.metadata.name}-` });
  const { metadata, spec } = pod;
  metadata.labels = {
    ...metadata.labels,
    [HASH_LABEL]: hash,
    "pod-template-generation": String(set.metadata.generation),
  };
  spec.tolerations = [...(spec.tolerations ?? []), ...tolerations];
  const nodeSelectorTerms = [{ matchFields: [{ key: "metadata.name", operator: "In", values: [node] }] }];
  spec.affinity = {
    ...spec.affinity,
    nodeAffinity: {
      ...spec.affinity?.nodeAffinity,
      requiredDuringSchedulingIgnoredDuringExecution: { nodeSelectorTerms },
    },
  };
  return pod;
}
