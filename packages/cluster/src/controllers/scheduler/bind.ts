/** Writes the scheduler's decisions: binds a pod, preempts others for it, or sets its PodScheduled condition. */
import type { Pod, PodCondition } from "kubernetes-types/core/v1.js";
import type { Stored } from "../../machinery/types.ts";
import { withCondition } from "../harness/conditions.ts";
import type { ControllerContext } from "../harness/controller.ts";
import { markDisrupted } from "../harness/disruption.ts";
import type { Preemption } from "./preempt.ts";

const FIELD_MANAGER = "default-scheduler";

/** Sets the pod's PodScheduled condition. */
export async function setScheduled(
  { registry, clock }: ControllerContext,
  { metadata }: Stored<Pod>,
  condition: Omit<PodCondition, "type">,
  keepsNominatedNode = false,
): Promise<void> {
  await registry.modify(
    "pods",
    metadata.namespace ?? "",
    metadata.name,
    (draft) => {
      const next = {
        type: "PodScheduled",
        observedGeneration: metadata.generation,
        lastProbeTime: null as unknown as string, // as Kubernetes writes an unset time
        ...condition,
      };
      const conditions = withCondition(draft.status?.conditions, next, clock.now());
      const { nominatedNodeName, ...status } = draft.status ?? {};
      Object.assign(draft, {
        status: { ...status, conditions, ...(nominatedNodeName && keepsNominatedNode && { nominatedNodeName }) },
      });
    },
    { subresource: "status", fieldManager: FIELD_MANAGER },
  );
}

/** Nominates the node for the pod, and deletes the victims. The pod is retried when they are gone. */
export async function preempt(
  context: ControllerContext,
  { metadata }: Stored<Pod>,
  { node, victims }: Preemption,
): Promise<void> {
  const { registry, record } = context;
  const nominate = (draft: Pod) => {
    Object.assign(draft, { status: { ...draft.status, nominatedNodeName: node } });
  };
  const status = { subresource: "status", fieldManager: FIELD_MANAGER } as const;
  await registry.modify("pods", metadata.namespace ?? "", metadata.name, nominate, status);
  const why = `${FIELD_MANAGER}: preempting to accommodate a higher priority pod`;
  for (const victim of victims) {
    const { namespace = "", name } = victim.metadata;
    await markDisrupted(context, victim, "PreemptionByScheduler", why, FIELD_MANAGER);
    await registry.delete("pods", namespace, name);
    record(victim, "Normal", "Preempted", `Preempted by pod ${metadata.uid} on node ${node}`, FIELD_MANAGER);
  }
}

/** Binds the pod to a node. Both writes start at the same time, so that they share one flush to disk. */
export async function bindPod(context: ControllerContext, pod: Stored<Pod>, nodeName: string): Promise<void> {
  const { registry } = context;
  const pods = registry.find("", "v1", "pods");
  if (!pods) return;
  const { resourceVersion: _, ...metadata } = pod.metadata;
  const body = { ...pod, metadata, spec: { ...pod.spec, nodeName } };
  await Promise.all([
    registry.put(pods, metadata.namespace ?? "", metadata.name, body, {
      subresource: "binding",
      fieldManager: FIELD_MANAGER,
    }),
    setScheduled(context, pod, { status: "True" }),
  ]);
}
