import type { Node, Pod } from "kubernetes-types/core/v1.js";
import type { ApiRegistry } from "../../machinery/api-registry.ts";
import { jsonEqual } from "../../machinery/json.ts";
import { isTerminated } from "../../machinery/pod-spec/phase.ts";
import type { Change, Stored } from "../../machinery/types.ts";
import type { Controller, ControllerContext } from "../harness/controller.ts";
import { isControlledBy, isDeleting } from "../harness/owners.ts";
import { keyOf, type ObjectKey, watch } from "../harness/watch.ts";
import { bindPod, preempt, setScheduled } from "./bind.ts";
import { decideNode, withoutPreemption } from "./decide.ts";
import { awaitsVictims, choosePreemption, priorityOf } from "./preempt.ts";
import type { ClaimView, ClusterView } from "./view.ts";

const NAME = "default-scheduler";

const isWaiting = (pod: Pod) =>
  !pod.spec?.nodeName &&
  !isDeleting(pod) &&
  !isTerminated(pod) &&
  !pod.spec?.schedulingGates?.length &&
  (pod.spec?.schedulerName ?? NAME) === NAME;

/** Binds pending pods to nodes. */
export function schedulerController(context: ControllerContext): Controller {
  const { registry, record } = context;
  /** Pod uid to node, while the binding is being written. Other decisions must count these pods already. */
  const assumed = new Map<string, string>();
  /** Pod uid to node, while its `nominatedNodeName` is being written, so that no other pod takes the freed room. */
  const nominated = new Map<string, string>();

  async function reconcile({ namespace, name: podName }: ObjectKey): Promise<number | undefined> {
    const pod = registry.get("pods", namespace, podName);
    if (!pod || !isWaiting(pod)) return undefined;
    const view = viewFor(registry, pod, assumed, nominated);
    const decision = decideNode(pod, view);
    if ("waitsFor" in decision) return undefined;
    if ("message" in decision) return preemptOrWait(pod, view, decision.message);
    assumed.set(pod.metadata.uid, decision.node);
    try {
      await bindPod(context, pod, decision.node);
    } finally {
      assumed.delete(pod.metadata.uid);
    }
    record(pod, "Normal", "Scheduled", `Successfully assigned ${namespace}/${podName} to ${decision.node}`, NAME);
    return undefined;
  }

  /** Preempts pods of lower priority if that helps. Otherwise, the pod waits. */
  async function preemptOrWait(pod: Stored<Pod>, view: ClusterView, message: string): Promise<undefined> {
    const preemption = choosePreemption(pod, view);
    if (preemption) nominated.set(pod.metadata.uid, preemption.node);
    try {
      await markUnschedulable(context, pod, message, preemption !== undefined || awaitsVictims(pod, view));
      if (preemption) await preempt(context, pod, preemption);
    } finally {
      nominated.delete(pod.metadata.uid);
    }
  }

  return {
    name: NAME,
    watches: [
      watch("pods", ({ type, object, previous }, registry) => {
        if (releasesNominatedNode(type, object, previous)) return waitingPods(registry);
        if (isWaiting(object)) return type === "DELETED" || isStatusOnly(object, previous) ? [] : [keyOf(object)];
        if (freesResources(type, object, previous) || isRelabelled(object, previous)) return waitingPods(registry);
        const isPlaced = object.spec?.nodeName && !previous?.spec?.nodeName;
        return isPlaced ? registry.list("pods").filter(waitsForOtherPods).map(keyOf) : [];
      }),
      watch("nodes", (change, registry) => (affectsScheduling(change) ? waitingPods(registry) : [])),
      watch("persistentvolumeclaims", ({ object }, registry) => waitingPods(registry, object.metadata.namespace)),
    ],
    reconcile,
  };
}

const waitingPods = (registry: ApiRegistry, namespace?: string) =>
  registry
    .list("pods", namespace ? { namespace } : {})
    .filter(isWaiting)
    .map(keyOf);

/** Ignores changes of the status, which the scheduler itself writes. They must not trigger another attempt. */
const isStatusOnly = (pod: Pod, previous: Pod | undefined) =>
  previous !== undefined &&
  jsonEqual(pod.spec, previous.spec) &&
  jsonEqual(pod.metadata?.labels, previous.metadata?.labels);

const freesResources = (type: string, pod: Pod, previous: Pod | undefined) =>
  type === "DELETED" || (isTerminated(pod) && previous !== undefined && !isTerminated(previous));

/** Affinity, anti-affinity and spread constraints select the pods on a node by their labels. */
const isRelabelled = (pod: Pod, previous: Pod | undefined) =>
  previous !== undefined && !jsonEqual(pod.metadata?.labels, previous.metadata?.labels);

/** Whether a node may become suitable for the pod because another pod is placed. */
const waitsForOtherPods = (pod: Pod) =>
  isWaiting(pod) && Boolean(pod.spec?.affinity?.podAffinity || pod.spec?.topologySpreadConstraints?.length);

/** Whether the pod no longer needs the node that was reserved for it, or can't use it. */
function releasesNominatedNode(type: string, { spec, status }: Pod, previous: Pod | undefined): boolean {
  const node = previous?.status?.nominatedNodeName;
  return node !== undefined && node !== spec?.nodeName && (type === "DELETED" || node !== status?.nominatedNodeName);
}

/** Ignores changes of nodes that don't affect scheduling, such as heartbeats. */
const affectsScheduling = ({ type, object, previous }: Change<Node>) =>
  type !== "MODIFIED" ||
  !jsonEqual(object.spec, previous?.spec) ||
  !jsonEqual(object.metadata.labels, previous?.metadata.labels) ||
  !jsonEqual(object.status?.allocatable, previous?.status?.allocatable);

type Assignments = ReadonlyMap<string, string>;

function viewFor(registry: ApiRegistry, pod: Stored<Pod>, assumed: Assignments, nominated: Assignments): ClusterView {
  const byNode = new Map<string, Pod[]>();
  for (const other of registry.list("pods")) {
    const nodeName = other.spec?.nodeName || assumed.get(other.metadata.uid) || nominatedFor(other, pod, nominated);
    if (!nodeName || isTerminated(other)) continue;
    const pods = byNode.get(nodeName);
    if (pods) pods.push(other);
    else byNode.set(nodeName, [other]);
  }
  const nodes = registry.list("nodes").map((node) => ({ node, pods: byNode.get(node.metadata.name) ?? [] }));
  const namespaces = new Map(registry.list("namespaces").map(({ metadata }) => [metadata.name, metadata.labels ?? {}]));
  return { nodes, claims: claimsOf(registry, pod), namespaces, budgets: registry.list("poddisruptionbudgets.policy") };
}

/** The nominated node of `other`, if `pod` must leave it the room there: that is, unless `pod` has higher priority. */
const nominatedFor = (other: Stored<Pod>, pod: Stored<Pod>, nominated: Assignments): string | undefined =>
  other.metadata.uid !== pod.metadata.uid && !isDeleting(other) && priorityOf(other) >= priorityOf(pod)
    ? (nominated.get(other.metadata.uid) ?? other.status?.nominatedNodeName)
    : undefined;

function claimsOf(registry: ApiRegistry, pod: Stored<Pod>): ClaimView[] {
  const { metadata, spec } = pod;
  return (spec?.volumes ?? []).flatMap(({ name: volumeName, ephemeral, persistentVolumeClaim }) => {
    const claimName = ephemeral ? `${metadata.name}-${volumeName}` : persistentVolumeClaim?.claimName;
    if (claimName === undefined) return [];
    const claim = registry.get("persistentvolumeclaims", metadata.namespace ?? "", claimName);
    const volume = claim?.spec?.volumeName ? registry.get("persistentvolumes", "", claim.spec.volumeName) : undefined;
    const isForeign = ephemeral !== undefined && claim !== undefined && !isControlledBy(claim, pod);
    return [{ name: claimName, claim, volume, isForeign }];
  });
}

async function markUnschedulable(
  context: ControllerContext,
  pod: Stored<Pod>,
  why: string,
  hasNominatedNode: boolean,
): Promise<void> {
  const message = hasNominatedNode ? withoutPreemption(why) : why;
  context.record(pod, "Warning", "FailedScheduling", message, NAME);
  await setScheduled(context, pod, { status: "False", reason: "Unschedulable", message }, hasNominatedNode);
}
