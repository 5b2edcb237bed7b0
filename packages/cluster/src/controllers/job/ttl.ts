/** Kubernetes' TTL-after-finished controller for Jobs. */
import type { Job } from "kubernetes-types/batch/v1.js";
import { parseTime, SECOND_MS } from "../../machinery/time.ts";
import { findCondition } from "../harness/conditions.ts";
import type { Controller, ControllerContext } from "../harness/controller.ts";
import { isDeleting } from "../harness/owners.ts";
import { type ObjectKey, watchSelf } from "../harness/watch.ts";

const RESOURCE = "jobs.batch";

/** When the job finished, in milliseconds since the epoch. */
export function finishedAt({ status }: Job): number | undefined {
  const ends = ["Complete", "Failed"].map((type) => findCondition(status?.conditions, type));
  return parseTime(ends.find((condition) => condition?.status === "True")?.lastTransitionTime);
}

/** Removes finished jobs after ttlSecondsAfterFinished. Their pods are removed first. */
export function jobTtlController({ registry, clock }: ControllerContext): Controller {
  async function reconcile({ namespace, name }: ObjectKey): Promise<number | undefined> {
    const job = registry.get(RESOURCE, namespace, name);
    const end = job && finishedAt(job);
    const { ttlSecondsAfterFinished } = job?.spec ?? {};
    if (!job || end === undefined || ttlSecondsAfterFinished === undefined || isDeleting(job)) return undefined;
    const leftMs = end + ttlSecondsAfterFinished * SECOND_MS - clock.now();
    if (leftMs > 0) return leftMs;
    const preconditions = { uid: job.metadata.uid };
    await registry.delete(RESOURCE, namespace, name, { propagationPolicy: "Foreground", preconditions });
    return undefined;
  }

  return { name: "ttl-after-finished-controller", watches: [watchSelf(RESOURCE)], reconcile };
}
