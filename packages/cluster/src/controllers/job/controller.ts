import type { Job } from "kubernetes-types/batch/v1.js";
import type { Pod } from "kubernetes-types/core/v1.js";
import type { Stored } from "../../machinery/types.ts";
import { claimChildren } from "../harness/adoption.ts";
import { findCondition } from "../harness/conditions.ts";
import type { Controller, ControllerContext } from "../harness/controller.ts";
import { controllerOf, isControlledBy } from "../harness/owners.ts";
import { podControl } from "../harness/pod-control.ts";
import { type ObjectKey, watch, watchOwned, watchSelf } from "../harness/watch.ts";
import { modifyStatus } from "../harness/writes.ts";
import { type JobPlan, planJob } from "./decide.ts";
import { jobPod } from "./pod.ts";
import { isTracked, type PodTally, podOutcome, TRACKING_FINALIZER, tallyFinishedPods } from "./pod-tally.ts";
import { countsByIndex, failuresOf } from "./policies.ts";
import { jobStatus } from "./status.ts";

const NAME = "job-controller";
const RESOURCE = "jobs.batch";

/**
 * Runs a Job's pods until enough have succeeded, or too many have failed. Each pod has a tracking finalizer, which
 * keeps it until the Job's status has counted it. To "release" a pod is to remove that finalizer.
 */
export function jobController(context: ControllerContext): Controller {
  const { registry, clock } = context;
  const pods = podControl(context, NAME);

  async function reconcile({ namespace, name: jobName }: ObjectKey): Promise<number | undefined> {
    const job = registry.get(RESOURCE, namespace, jobName);
    await releaseOrphans(context, namespace, jobName, job?.metadata.uid);
    if (!job || !isManagedHere(job)) return undefined;
    const owned = (await claimChildren(registry, "pods", job, job.spec?.selector)) as Stored<Pod>[];
    const tally = tallyFinishedPods(job, owned);
    const counted = { ...job, status: { ...job.status, ...tally.counted } };
    const plan = planJob({ job: counted, pods: owned, now: clock.now() });
    // Ended pods are counted and released even if creating pods fails, as it does in a terminating namespace.
    const failure = await carryOut(job, owned, plan).then(
      () => undefined,
      (error: unknown) => error,
    );
    await writeStatus(context, job, tally, plan);
    await Promise.all(tally.release.map((pod) => removeTrackingFinalizer(context, pod)));
    if (failure !== undefined) throw failure;
    return plan.againInMs;
  }

  async function carryOut(
    job: Stored<Job>,
    owned: readonly Stored<Pod>[],
    { create, remove, outcome }: JobPlan,
  ): Promise<void> {
    const failed = owned.filter((pod) => podOutcome(pod, job) === "failed");
    const failures = (index: number | undefined) =>
      index !== undefined && countsByIndex(job) ? failuresOf(index, job, failed) : undefined;
    await Promise.all(create.map((index) => pods.create(job, jobPod(job, index, failures(index)))));
    // Pods stopped by suspension or lower parallelism are released first, so that they don't count as failed.
    await Promise.all(
      remove.map(async (pod) => {
        if (!outcome) await removeTrackingFinalizer(context, pod);
        await pods.remove(job, pod);
      }),
    );
  }

  return { name: NAME, watches: [watchSelf(RESOURCE), watchOwned("pods", "Job"), watchOrphans], reconcile };
}

/** A job can name another controller in `managedBy`. */
const isManagedHere = ({ spec }: Stored<Job>): boolean =>
  ((spec as { managedBy?: string } | undefined)?.managedBy ?? MANAGED_BY) === MANAGED_BY;

const MANAGED_BY = "kubernetes.io/job-controller";

/** For tracked pods without a controller, queues a key with an empty job name, so that `releaseOrphans` runs. */
const watchOrphans = watch("pods", ({ object }) =>
  isTracked(object) && !controllerOf(object) ? [`${object.metadata.namespace}/`] : [],
);

async function removeTrackingFinalizer({ registry }: ControllerContext, { metadata }: Stored<Pod>): Promise<void> {
  await registry.modify("pods", metadata.namespace ?? "", metadata.name, (draft) => {
    const { finalizers } = draft.metadata!;
    if (draft.metadata?.uid !== metadata.uid || !finalizers?.includes(TRACKING_FINALIZER)) return false;
    draft.metadata.finalizers = finalizers.filter((finalizer) => finalizer !== TRACKING_FINALIZER);
    return undefined;
  });
}

/** If a job is gone, nobody counts its pods. Remove their finalizer, so that they can be deleted. */
async function releaseOrphans(context: ControllerContext, namespace: string, jobName: string, uid: string | undefined) {
  const orphans = context.registry.list("pods", { namespace }).filter((pod) => {
    if (!isTracked(pod)) return false;
    const owner = controllerOf(pod);
    return owner ? owner.kind === "Job" && owner.name === jobName && owner.uid !== uid : uid === undefined;
  });
  await Promise.all(orphans.map((pod) => removeTrackingFinalizer(context, pod)));
}

async function writeStatus(
  context: ControllerContext,
  job: Stored<Job>,
  { counted, areEndedPodsCounted }: PodTally,
  plan: JobPlan,
) {
  const { registry, clock } = context;
  const { namespace = "", uid } = job.metadata;
  const pods = registry.list("pods", { namespace }).filter((pod) => isControlledBy(pod, job));
  const change = (draft: Job) => {
    if (draft.metadata?.uid !== uid) return false;
    const current = { ...draft, status: { ...draft.status, ...counted } };
    draft.status = jobStatus({ job: current, pods, plan, areEndedPodsCounted, now: clock.now() });
    return undefined;
  };
  const written = await modifyStatus(registry, RESOURCE, job, change);
  if (written) recordConditionEvents(context, job, written);
}

/** The event to record when a condition becomes true. */
const events: Readonly<
  Record<string, (reason: string, message: string) => readonly ["Normal" | "Warning", string, string]>
> = {
  Complete: () => ["Normal", "Completed", "Job completed"],
  Failed: (reason, message) => ["Warning", reason, message],
  Suspended: () => ["Normal", "Suspended", "Job suspended"],
};

function recordConditionEvents({ record }: ControllerContext, before: Stored<Job>, after: Stored<Job>): void {
  for (const { type, status, reason = "", message = "" } of after.status?.conditions ?? []) {
    const old = findCondition(before.status?.conditions, type);
    if (old?.status === status) continue;
    const event = status === "True" ? events[type]?.(reason, message) : undefined;
    if (event) record(after, ...event, NAME);
    if (type === "Suspended" && status === "False") record(after, "Normal", "Resumed", "Job resumed", NAME);
  }
}
