/** Kubernetes' pod garbage collector: removes pods that nobody else would remove. */

import type { Node, Pod } from "kubernetes-types/core/v1.js";
import { ignoreNotFound } from "../../machinery/errors.ts";
import { isTerminated } from "../../machinery/pod-spec/phase.ts";
import { SECOND_MS } from "../../machinery/time.ts";
import type { Stored } from "../../machinery/types.ts";
import type { Controller, ControllerContext } from "../harness/controller.ts";
import { markDisrupted } from "../harness/disruption.ts";
import { isDeleting } from "../harness/owners.ts";
import { keyOf, type ObjectKey, podsOnNode, watch } from "../harness/watch.ts";
import { OUT_OF_SERVICE, readinessOf } from "./health.ts";

const NAME = "pod-garbage-collector";

/** How long a pod may be bound to a node that does not exist. The node may still be added. */
const QUARANTINE_MS = 40 * SECOND_MS;

/** Whether the pod is being deleted, but its node was marked as out of service and will never confirm this. */
const isOnLostNode = (pod: Pod, node: Node) =>
  isDeleting(pod) &&
  readinessOf(node) !== "True" &&
  (node.spec?.taints ?? []).some(({ key }) => key === OUT_OF_SERVICE);

export function podGarbageCollector(context: ControllerContext): Controller {
  const { registry, clock, options } = context;
  const orphanedSince = new Map<string, number>();

  async function reconcile({ namespace, name: podName }: ObjectKey): Promise<number | undefined> {
    const pod = registry.get("pods", namespace, podName);
    if (!pod) return undefined;
    if (!pod.spec?.nodeName) return isDeleting(pod) ? remove(pod) : undefined;
    const node = registry.get("nodes", "", pod.spec.nodeName);
    if (!node) return removeOrphan(pod);
    orphanedSince.delete(pod.metadata.uid);
    if (isOnLostNode(pod, node)) return remove(pod);
    if (isTerminated(pod)) await removeSurplus();
    return undefined;
  }

  async function removeOrphan(pod: Stored<Pod>): Promise<number | undefined> {
    const since = orphanedSince.get(pod.metadata.uid) ?? clock.now();
    orphanedSince.set(pod.metadata.uid, since);
    const leftMs = since + QUARANTINE_MS - clock.now();
    if (leftMs > 0) return leftMs;
    orphanedSince.delete(pod.metadata.uid);
    await markDisrupted(context, pod, "DeletionByPodGC", "PodGC: node no longer exists", NAME);
    return remove(pod);
  }

  async function remove({ metadata }: Stored<Pod>): Promise<undefined> {
    const options = { gracePeriodSeconds: 0, preconditions: { uid: metadata.uid } };
    await registry.delete("pods", metadata.namespace ?? "", metadata.name, options).catch(ignoreNotFound);
  }

  /** Ended pods are kept for their logs. If there are too many, the oldest are removed. */
  async function removeSurplus(): Promise<void> {
    const ended = registry.list("pods").filter((pod) => isTerminated(pod) && !isDeleting(pod));
    const surplus = ended.length - options.maxTerminatedPods;
    if (surplus <= 0) return;
    const createdAt = ({ metadata }: Stored<Pod>) => Date.parse(metadata.creationTimestamp);
    await Promise.all(
      [...ended]
        .sort((a, b) => createdAt(a) - createdAt(b))
        .slice(0, surplus)
        .map(remove),
    );
  }

  return {
    name: NAME,
    watches: [
      watch("pods", ({ type, object }) => {
        if (type === "DELETED") orphanedSince.delete(object.metadata.uid);
        return [keyOf(object)];
      }),
      watch("nodes", ({ object }, registry) => podsOnNode(registry, object)),
    ],
    reconcile,
    // The surplus is counted over all pods, so two parallel runs would remove too many.
    concurrency: 1,
  };
}
