/** Kubernetes' taint-eviction-controller: deletes pods that do not tolerate the NoExecute taints of their node. */

import type { Pod, Taint, Toleration } from "kubernetes-types/core/v1.js";
import { ignoreNotFound } from "../../machinery/errors.ts";
import { lostNodeTaints } from "../../machinery/kinds/pod/admission.ts";
import { parseTime, SECOND_MS } from "../../machinery/time.ts";
import type { Stored } from "../../machinery/types.ts";
import type { Controller, ControllerContext } from "../harness/controller.ts";
import { markDisrupted } from "../harness/disruption.ts";
import { isDeleting } from "../harness/owners.ts";
import { type ObjectKey, podsOnNode, watch, watchSelf } from "../harness/watch.ts";
import { tolerates } from "../scheduler/taints.ts";

const NAME = "taint-eviction-controller";

/** Admission gives pods this `tolerationSeconds` for the taints not-ready and unreachable, unless they have one. */
const DEFAULT_TOLERATION_SECONDS = 300;

/** How long a toleration covers a taint. Where admission set its default, the cluster's own setting applies instead. */
function toleratedMs({ tolerationSeconds }: Toleration, { key }: Taint, defaultMs: number): number {
  if (tolerationSeconds === undefined) return Number.POSITIVE_INFINITY;
  const isDefault = tolerationSeconds === DEFAULT_TOLERATION_SECONDS && lostNodeTaints.includes(key);
  return isDefault ? defaultMs : Math.max(0, tolerationSeconds) * SECOND_MS;
}

/**
 * When the pod must be deleted, in milliseconds since the epoch: as soon as it no longer tolerates one of the taints.
 * `seenAt` stands for the time of a taint that has none.
 */
export function evictionTime(pod: Pod, taints: readonly Taint[], defaultMs: number, seenAt: number): number {
  const deadlines = taints
    .filter(({ effect }) => effect === "NoExecute")
    .map((taint) => {
      const tolerations = (pod.spec?.tolerations ?? []).filter((toleration) => tolerates(toleration, taint));
      const since = parseTime(taint.timeAdded) ?? seenAt;
      return tolerations.length === 0
        ? since
        : since + Math.min(...tolerations.map((each) => toleratedMs(each, taint, defaultMs)));
    });
  return Math.min(Number.POSITIVE_INFINITY, ...deadlines);
}

const EVICTION_MESSAGE = "Taint manager: deleting due to NoExecute taint";

export function taintEvictionController(context: ControllerContext): Controller {
  const { registry, clock, record, options } = context;
  /** When each pod was first seen on a node with a NoExecute taint. Needed for taints without `timeAdded`. */
  const firstSeen = new Map<string, { readonly uid: string; readonly at: number }>();

  async function evict(pod: Stored<Pod>): Promise<void> {
    const { namespace = "", name: podName, uid } = pod.metadata;
    record(pod, "Normal", "TaintManagerEviction", `Marking for deletion Pod ${namespace}/${podName}`, NAME);
    await markDisrupted(context, pod, "DeletionByTaintManager", EVICTION_MESSAGE, NAME);
    await registry.delete("pods", namespace, podName, { preconditions: { uid } }).catch(ignoreNotFound);
  }

  async function reconcile({ namespace, name: podName }: ObjectKey): Promise<number | undefined> {
    const pod = registry.get("pods", namespace, podName);
    const taints = registry.get("nodes", "", pod?.spec?.nodeName ?? "")?.spec?.taints ?? [];
    const key = `${namespace}/${podName}`;
    const before = firstSeen.get(key);
    firstSeen.delete(key);
    if (!pod || isDeleting(pod) || !taints.some(({ effect }) => effect === "NoExecute")) return undefined;
    const { uid } = pod.metadata;
    const seenAt = before?.uid === uid ? before.at : clock.now();
    firstSeen.set(key, { uid, at: seenAt });
    const leftMs = evictionTime(pod, taints, options.evictionTolerationMs, seenAt) - clock.now();
    if (leftMs <= 0) await evict(pod);
    return leftMs > 0 && Number.isFinite(leftMs) ? leftMs : undefined;
  }

  return {
    name: NAME,
    watches: [
      watchSelf("pods"),
      watch("nodes", ({ object, previous }, registry) =>
        (object.spec?.taints ?? previous?.spec?.taints) ? podsOnNode(registry, object) : [],
      ),
    ],
    reconcile,
  };
}
