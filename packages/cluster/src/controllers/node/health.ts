/** Decisions of the node lifecycle controller about a node's state. Pure. */
import type { Node, NodeCondition, Taint } from "kubernetes-types/core/v1.js";
import { jsonEqual } from "../../machinery/json.ts";
import { findCondition } from "../harness/conditions.ts";

const NOT_READY = "node.kubernetes.io/not-ready";
const UNREACHABLE = "node.kubernetes.io/unreachable";
const UNSCHEDULABLE = "node.kubernetes.io/unschedulable";
export const OUT_OF_SERVICE = "node.kubernetes.io/out-of-service";

export type Readiness = "True" | "False" | "Unknown";

export const readinessOf = ({ status }: Node) =>
  (findCondition(status?.conditions, "Ready")?.status ?? "Unknown") as Readiness;

/** The reason by which this controller recognizes the conditions that it has set. */
export const STATUS_UNKNOWN_REASON = "NodeStatusUnknown";

/** The conditions for a node whose kubelet has been silent for too long, and for one that is heard from again. */
export const unknownCondition: NodeCondition = {
  type: "Ready",
  status: "Unknown",
  reason: STATUS_UNKNOWN_REASON,
  message: "Kubelet stopped posting node status.",
};

export const readyCondition: NodeCondition = {
  type: "Ready",
  status: "True",
  reason: "KubeletReady",
  message: "kubelet is posting ready status",
};

/** The taints that belong to each value of the Ready condition. */
const taintsFor: Readonly<Record<Readiness, readonly string[]>> = {
  True: [],
  False: [NOT_READY],
  Unknown: [UNREACHABLE],
};

/** The taints that the node should have. Returns the same list if nothing changes, so that `timeAdded` stays. */
export function wantedTaints(node: Node, timeAdded: string): readonly Taint[] {
  const present = node.spec?.taints ?? [];
  const wanted: Taint[] = taintsFor[readinessOf(node)].flatMap((key) => [
    { key, effect: "NoSchedule" },
    { key, effect: "NoExecute", timeAdded },
  ]);
  if (node.spec?.unschedulable) wanted.push({ key: UNSCHEDULABLE, effect: "NoSchedule" });
  const managedKeys = [NOT_READY, UNREACHABLE, UNSCHEDULABLE];
  const isSame = (a: Taint, b: Taint) => a.key === b.key && a.effect === b.effect;
  const kept = present.filter(
    (taint) => !managedKeys.includes(taint.key) || wanted.some((each) => isSame(each, taint)),
  );
  const added = wanted.filter((each) => !present.some((taint) => isSame(each, taint)));
  return added.length === 0 && jsonEqual(kept, present) ? present : [...kept, ...added];
}
