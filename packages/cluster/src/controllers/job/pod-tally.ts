/**
 * Counts the pods that ended. Each is counted exactly once, even if the process crashes in between. A job's pod has a
 * finalizer until it is counted:
 *
 *   1. its uid is written to `status.uncountedTerminatedPods`;
 *   2. the finalizer is removed from the pod;
 *   3. in one write, the uid is removed from that list and the counter is increased.
 *
 * After a crash, the next reconcile continues: a listed uid whose pod has the finalizer is at step 2; one whose pod has
 * no finalizer, or is gone, is at step 3.
 */
import type { Job, JobStatus } from "kubernetes-types/batch/v1.js";
import type { Pod } from "kubernetes-types/core/v1.js";
import type { Stored } from "../../machinery/types.ts";
import { isDeleting } from "../harness/owners.ts";
import { formatIndexes, indexOf, isIndexed, parseIndexes } from "./indexes.ts";
import { countsByIndex, failedIndexes, isIgnored } from "./policies.ts";

export const TRACKING_FINALIZER = "batch.kubernetes.io/job-tracking";

export const isTracked = ({ metadata }: Pod) => metadata?.finalizers?.includes(TRACKING_FINALIZER) ?? false;

/** A deleted pod counts as failed, unless podReplacementPolicy says to wait until it has really failed. */
export function podOutcome(pod: Pod, { spec }: Job): "succeeded" | "failed" | undefined {
  if (pod.status?.phase === "Succeeded") return "succeeded";
  const waits = (spec as { podReplacementPolicy?: string } | undefined)?.podReplacementPolicy === "Failed";
  return pod.status?.phase === "Failed" || (isDeleting(pod) && !waits) ? "failed" : undefined;
}

export interface PodTally {
  /** The counters and lists to write to the status. */
  readonly counted: Pick<JobStatus, "succeeded" | "failed" | "uncountedTerminatedPods" | "completedIndexes">;
  /** Pods whose finalizer can be removed after that write. */
  readonly release: readonly Stored<Pod>[];
  readonly areEndedPodsCounted: boolean;
}

export function tallyFinishedPods(job: Job, pods: readonly Stored<Pod>[]): PodTally {
  const status = job.status ?? {};
  const tracked = new Map(pods.filter(isTracked).map((pod) => [pod.metadata.uid, pod]));
  const uncountedUids = {
    succeeded: status.uncountedTerminatedPods?.succeeded ?? [],
    failed: status.uncountedTerminatedPods?.failed ?? [],
  };
  const alreadyListed = new Set([...uncountedUids.succeeded, ...uncountedUids.failed]);
  const completedIndexes = parseIndexes(status.completedIndexes, job.spec?.completions);
  const counts = { succeeded: status.succeeded ?? 0, failed: status.failed ?? 0 };
  const ignored: Stored<Pod>[] = [];
  const nextUncounted: Record<"succeeded" | "failed", string[]> = { succeeded: [], failed: [] };
  for (const outcome of ["succeeded", "failed"] as const)
    for (const uid of uncountedUids[outcome])
      if (tracked.has(uid)) nextUncounted[outcome].push(uid);
      else counts[outcome] += 1;
  for (const [uid, pod] of tracked) {
    const outcome = podOutcome(pod, job);
    if (!outcome || alreadyListed.has(uid)) continue;
    if (isIgnored(pod, job)) ignored.push(pod);
    else nextUncounted[outcome].push(uid);
    if (outcome === "succeeded") completedIndexes.add(indexOf(pod) ?? 0);
  }
  const release = [
    ...ignored,
    ...[...nextUncounted.succeeded, ...nextUncounted.failed].flatMap((uid) => tracked.get(uid) ?? []),
  ];
  const failed = pods.filter((pod) => podOutcome(pod, job) === "failed");
  const failedIndexesText = countsByIndex(job) ? formatIndexes(failedIndexes(job, failed)) : undefined;
  // An index counts once, however many of its pods succeeded. `totals` adds the uncounted pods again.
  if (isIndexed(job)) counts.succeeded = completedIndexes.size - nextUncounted.succeeded.length;
  return {
    counted: {
      succeeded: counts.succeeded,
      failed: counts.failed,
      uncountedTerminatedPods: {
        ...(nextUncounted.succeeded.length > 0 && { succeeded: nextUncounted.succeeded }),
        ...(nextUncounted.failed.length > 0 && { failed: nextUncounted.failed }),
      },
      ...(isIndexed(job) && completedIndexes.size > 0 && { completedIndexes: formatIndexes(completedIndexes) }),
      ...(failedIndexesText !== undefined && { failedIndexes: failedIndexesText }),
    },
    release,
    areEndedPodsCounted: release.length === 0,
  };
}

/** All pods that ended so far, including those that are not counted yet. */
export const totals = ({ succeeded = 0, failed = 0, uncountedTerminatedPods: listed }: JobStatus) => ({
  succeeded: succeeded + (listed?.succeeded?.length ?? 0),
  failed: failed + (listed?.failed?.length ?? 0),
});
