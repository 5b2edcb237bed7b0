/** The controllers of ReplicaSets and ReplicationControllers. */
import type { ReplicaSet } from "kubernetes-types/apps/v1.js";
import type { Pod } from "kubernetes-types/core/v1.js";
import type { LabelSelector } from "kubernetes-types/meta/v1.js";
import type { ApiObject, Stored } from "../../machinery/types.ts";
import { claimChildren } from "../harness/adoption.ts";
import type { Controller, ControllerContext } from "../harness/controller.ts";
import { isControlledBy, isDeleting } from "../harness/owners.ts";
import { podControl } from "../harness/pod-control.ts";
import { availableInMs, isActive, podFromTemplate } from "../harness/pods.ts";
import { shortestDelay } from "../harness/queue.ts";
import { type ObjectKey, watchOwned, watchSelected, watchSelf } from "../harness/watch.ts";
import { modifyStatus } from "../harness/writes.ts";
import { choosePodsToDelete } from "./deletion-order.ts";
import { type Failure, replicaSetStatus } from "./status.ts";

/** The maximum number of pods that one reconcile creates or deletes, as in Kubernetes. */
const MAX_BURST = 500;

/** ReplicaSets and ReplicationControllers both keep a number of pods. They differ in the form of their selector. */
interface ReplicatedKind {
  /** The controller's name in Kubernetes. */
  readonly name: string;
  readonly resource: "replicasets.apps" | "replicationcontrollers";
  readonly kind: string;
  readonly selectorOf: (spec: ApiObject | undefined) => LabelSelector | undefined;
}

/** Keeps the number of pods that a ReplicaSet wants. */
export const replicaSetController = (context: ControllerContext): Controller =>
  replicaController(context, {
    name: "replicaset-controller",
    resource: "replicasets.apps",
    kind: "ReplicaSet",
    selectorOf: (spec) => spec?.selector,
  });

/** Keeps the number of pods that a ReplicationController wants. */
export const replicationController = (context: ControllerContext): Controller =>
  replicaController(context, {
    name: "replication-controller",
    resource: "replicationcontrollers",
    kind: "ReplicationController",
    selectorOf: (spec) => spec?.selector && { matchLabels: spec.selector },
  });

function replicaController(context: ControllerContext, variant: ReplicatedKind): Controller {
  const { name, resource, kind, selectorOf } = variant;
  const { registry, clock } = context;
  const pods = podControl(context, name);

  async function reconcile({ namespace, name: setName }: ObjectKey): Promise<number | undefined> {
    const set = registry.get(resource, namespace, setName) as Stored<ReplicaSet> | undefined;
    if (!set) return undefined;
    const owned = (await claimChildren(registry, "pods", set, selectorOf(set.spec))) as Stored<Pod>[];
    const failed = isDeleting(set) ? undefined : await scale(set, owned.filter(isActive));
    const active = registry.list("pods", { namespace }).filter((pod) => isControlledBy(pod, set) && isActive(pod));
    // Status and requeue delay share one `now`, or a pod that becomes available in between is missed by both.
    const now = clock.now();
    await writeStatus(set, active, now, failed?.failure);
    if (failed) throw failed.error;
    return shortestDelay(active.map((pod) => availableInMs(pod, set.spec?.minReadySeconds ?? 0, now)));
  }

  /** Creates or deletes pods until the number is right. Returns the first error, if any. */
  async function scale(set: Stored<ReplicaSet>, active: readonly Stored<Pod>[]) {
    const missing = (set.spec?.replicas ?? 1) - active.length;
    const isGrowing = missing > 0;
    const work = isGrowing
      ? Array.from({ length: Math.min(missing, MAX_BURST) }, () => pods.create(set, newPod(set)))
      : choosePodsToDelete(active, Math.min(-missing, MAX_BURST)).map((pod) => pods.remove(set, pod));
    const results = await Promise.allSettled(work);
    const rejected = results.find((result) => result.status === "rejected");
    if (!rejected) return undefined;
    const error = rejected.reason as Error;
    const failure: Failure = { reason: isGrowing ? "FailedCreate" : "FailedDelete", message: error.message };
    return { error, failure };
  }

  async function writeStatus(set: Stored<ReplicaSet>, active: readonly Stored<Pod>[], now: number, failure?: Failure) {
    await modifyStatus<string>(registry, resource, set, (draft) => {
      // `observedGeneration` must be the generation that this reconcile has seen, not a newer one.
      const reconciled = {
        ...draft,
        metadata: { ...draft.metadata, generation: set.metadata.generation },
      } as ReplicaSet;
      Object.assign(draft, { status: replicaSetStatus(reconciled, active, now, failure) });
    });
  }

  return {
    name,
    watches: [
      watchSelf(resource),
      watchOwned("pods", kind),
      watchSelected(resource, ({ spec }) => selectorOf(spec), "pods"),
    ],
    reconcile,
  };
}

const newPod = (set: Stored<ReplicaSet>) =>
  podFromTemplate(set, set.spec?.template ?? {}, { generateName: `${set.metadata.name}-` });
