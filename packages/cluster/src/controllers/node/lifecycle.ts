import type { Node, Pod } from "kubernetes-types/core/v1.js";
import { isTerminated } from "../../machinery/pod-spec/phase.ts";
import { timestamp } from "../../machinery/time.ts";
import type { Stored } from "../../machinery/types.ts";
import { findCondition, withCondition } from "../harness/conditions.ts";
import type { Controller, ControllerContext } from "../harness/controller.ts";
import { podCondition } from "../harness/pods.ts";
import { type ObjectKey, watch, watchSelf } from "../harness/watch.ts";
import { modifyStatus, writeConditions } from "../harness/writes.ts";
import { readinessOf, readyCondition, STATUS_UNKNOWN_REASON, unknownCondition, wantedTaints } from "./health.ts";

const NAME = "node-controller";
const POD_REASON = "NodeNotReady";

/**
 * Detects nodes whose kubelet sends no heartbeats. Their Ready condition becomes Unknown, they get taints, and their
 * pods become unready. The silence is measured with the clock of this process, from when it last saw a heartbeat, so
 * the kubelet's clock does not matter.
 */
export function nodeLifecycleController(context: ControllerContext): Controller {
  const { registry, clock, record, options } = context;
  const { nodeGracePeriodMs } = options;
  const lastHeartbeatAt = new Map<string, number>();
  const registered = new Set<string>();

  async function reconcile({ name: nodeName }: ObjectKey): Promise<number | undefined> {
    const node = registry.get("nodes", "", nodeName);
    if (!node) {
      lastHeartbeatAt.delete(nodeName);
      registered.delete(nodeName);
      return undefined;
    }
    if (!registered.has(nodeName)) recordRegistration(node);
    const leftMs = graceLeftMs(nodeName);
    const isSilent = leftMs === 0;
    if (isSilent && readinessOf(node) !== "Unknown") await setReady(node, unknownCondition);
    if (!isSilent && wasUnreachable(node)) await setReady(node, readyCondition);
    await syncTaints(nodeName);
    await syncPodReadiness(context, nodeName);
    return isSilent ? undefined : leftMs;
  }

  function recordRegistration(node: Stored<Node>): void {
    const nodeName = node.metadata.name;
    registered.add(nodeName);
    const message = `Node ${nodeName} event: Registered Node ${nodeName} in Controller`;
    record(node, "Normal", "RegisteredNode", message, NAME);
  }

  /** Milliseconds until the node counts as silent. */
  function graceLeftMs(nodeName: string): number {
    const now = clock.now();
    const silenceMs = now - (lastHeartbeatAt.get(nodeName) ?? now);
    // A check this late means that this process was suspended (a closed laptop), not that the node has failed.
    const wasSuspended = silenceMs > 2 * nodeGracePeriodMs && !isKnownSilent(nodeName);
    if (!lastHeartbeatAt.has(nodeName) || wasSuspended) lastHeartbeatAt.set(nodeName, now);
    return Math.max(0, (lastHeartbeatAt.get(nodeName) ?? now) + nodeGracePeriodMs - now);
  }

  function isKnownSilent(nodeName: string): boolean {
    const node = registry.get("nodes", "", nodeName);
    return node !== undefined && readinessOf(node) === "Unknown";
  }

  async function setReady(node: Stored<Node>, condition: typeof unknownCondition): Promise<void> {
    const isReady = condition.status === "True";
    await writeConditions(context, "nodes", node, condition);
    const reason = isReady ? "NodeReady" : "NodeNotReady";
    record(node, "Normal", reason, `Node ${node.metadata.name} status is now: ${reason}`, NAME);
  }

  async function syncTaints(nodeName: string): Promise<void> {
    await registry.modify("nodes", "", nodeName, (draft) => {
      const { taints: present, ...spec } = draft.spec ?? {};
      const taints = wantedTaints(draft, timestamp(clock.now()));
      if (taints === present || (taints.length === 0 && !present)) return false;
      draft.spec = taints.length === 0 ? spec : { ...spec, taints: [...taints] };
      return undefined;
    });
  }

  return {
    name: NAME,
    watches: [
      watchSelf("nodes"),
      watch("leases.coordination.k8s.io", ({ type, object, previous }) => {
        const { namespace, name: nodeName } = object.metadata;
        if (namespace !== "kube-node-lease" || type === "DELETED") return [];
        if (object.spec?.renewTime === previous?.spec?.renewTime) return [];
        lastHeartbeatAt.set(nodeName, clock.now());
        return [`/${nodeName}`];
      }),
    ],
    reconcile,
  };
}

const wasUnreachable = ({ status }: Node) =>
  findCondition(status?.conditions, "Ready")?.reason === STATUS_UNKNOWN_REASON;

/** If a node is not ready, its pods become unready. When the node returns, they are ready if their containers are. */
async function syncPodReadiness(context: ControllerContext, nodeName: string): Promise<void> {
  const { registry } = context;
  const node = registry.get("nodes", "", nodeName);
  const isReady = node !== undefined && readinessOf(node) === "True";
  const pods = registry.list("pods").filter((pod) => pod.spec?.nodeName === nodeName && !isTerminated(pod));
  const needsUpdate = (pod: Pod) => {
    const ready = podCondition(pod, "Ready");
    return isReady ? ready?.reason === POD_REASON : ready?.status === "True";
  };
  await Promise.all(pods.filter(needsUpdate).map((pod) => setPodReady(context, pod, isReady)));
}

async function setPodReady(
  { registry, clock, record }: ControllerContext,
  pod: Stored<Pod>,
  isReady: boolean,
): Promise<void> {
  await modifyStatus(registry, "pods", pod, (draft) => {
    const isServing = isReady && podCondition(draft, "ContainersReady")?.status !== "False";
    const condition = isServing ? { status: "True" } : { status: "False", reason: POD_REASON };
    const conditions = withCondition(draft.status?.conditions, { type: "Ready", ...condition }, clock.now());
    Object.assign(draft, { status: { ...draft.status, conditions } });
  });
  if (!isReady) record(pod, "Warning", POD_REASON, "Node is not ready", NAME);
}
