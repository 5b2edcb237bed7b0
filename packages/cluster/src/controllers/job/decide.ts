/** Decides what a Job does next: which pods to create or delete, when to retry, and whether it has ended. Pure. */
import type { Job, JobCondition } from "kubernetes-types/batch/v1.js";
import type { Pod } from "kubernetes-types/core/v1.js";
import { parseTime, SECOND_MS } from "../../machinery/time.ts";
import type { Stored } from "../../machinery/types.ts";
import { findCondition } from "../harness/conditions.ts";
import { isDeleting } from "../harness/owners.ts";
import { isActive } from "../harness/pods.ts";
import { shortestDelay } from "../harness/queue.ts";
import { freeIndexes, indexOf, isIndexed, parseIndexes } from "./indexes.ts";
import { podOutcome, totals } from "./pod-tally.ts";
import { countsByIndex, failureOutcome, isIgnored, successOutcome } from "./policies.ts";

export interface ObservedJob {
  /** The job. Its counters include the pods below. */
  readonly job: Job;
  readonly pods: readonly Stored<Pod>[];
  readonly now: number;
}

export interface JobOutcome {
  readonly type: "Failed" | "Complete";
  readonly reason: string;
  readonly message: string;
}

export interface JobPlan {
  /** The final result, once it is decided. Running pods are stopped first. */
  readonly outcome?: JobOutcome;
  /** The pods to create: one entry for each, which is its completion index if the job is indexed. */
  readonly create: readonly (number | undefined)[];
  /** Active pods to delete. */
  readonly remove: readonly Stored<Pod>[];
  readonly againInMs?: number;
}

const FIRST_BACK_OFF_MS = 10 * SECOND_MS;
const MAX_BACK_OFF_MS = 600 * SECOND_MS;

export const isFinished = ({ status }: Job) =>
  ["Complete", "Failed"].some((type) => findCondition(status?.conditions, type)?.status === "True");

/** The result that was already decided. It must not change while pods are being stopped. */
function recordedOutcome({ status }: Job): JobOutcome | undefined {
  const find = (type: string): JobCondition | undefined => findCondition(status?.conditions, type);
  const failure = find("FailureTarget");
  const success = find("SuccessCriteriaMet");
  if (failure?.status === "True")
    return { type: "Failed", reason: failure.reason ?? "", message: failure.message ?? "" };
  if (success?.status === "True")
    return { type: "Complete", reason: success.reason ?? "", message: success.message ?? "" };
  return undefined;
}

const restarts = ({ status }: Pod) =>
  [...(status?.containerStatuses ?? []), ...(status?.initContainerStatuses ?? [])].reduce(
    (sum, { restartCount }) => sum + restartCount,
    0,
  );

/** With the restart policy `OnFailure`, restarts of containers count towards the limit too. */
function isPastBackOffLimit({ job, pods }: ObservedJob): boolean {
  const limit = job.spec?.backoffLimit ?? 6;
  if (totals(job.status ?? {}).failed > limit) return true;
  if (job.spec?.template.spec?.restartPolicy !== "OnFailure") return false;
  const count = pods.filter(isActive).reduce((sum, pod) => sum + restarts(pod), 0);
  return limit === 0 ? count > 0 : count >= limit;
}

function deadlineInMs({ job, now }: ObservedJob): number | undefined {
  const { activeDeadlineSeconds, suspend } = job.spec ?? {};
  const start = parseTime(job.status?.startTime);
  if (activeDeadlineSeconds === undefined || start === undefined || suspend) return undefined;
  return Math.max(0, start + activeDeadlineSeconds * SECOND_MS - now);
}

/** Whether enough pods have succeeded. Without `completions`, one is enough once no pod is active any more. */
function isComplete({ job, pods }: ObservedJob): boolean {
  const { succeeded } = totals(job.status ?? {});
  const { completions } = job.spec ?? {};
  return completions === undefined ? succeeded > 0 && !pods.some(isActive) : succeeded >= completions;
}

const failedPods = ({ job, pods }: ObservedJob) => pods.filter((pod) => podOutcome(pod, job) === "failed");

function decideOutcome(observed: ObservedJob): JobOutcome | undefined {
  const byPolicy = successOutcome(observed.job) ?? failureOutcome(observed.job, failedPods(observed));
  if (byPolicy) return byPolicy;
  if (isPastBackOffLimit(observed))
    return { type: "Failed", reason: "BackoffLimitExceeded", message: "Job has reached the specified backoff limit" };
  if (deadlineInMs(observed) === 0)
    return { type: "Failed", reason: "DeadlineExceeded", message: "Job was active longer than specified deadline" };
  if (isComplete(observed))
    return { type: "Complete", reason: "CompletionsReached", message: "Reached expected number of succeeded pods" };
  return undefined;
}

function finishTimeOf({ metadata, status }: Stored<Pod>): number {
  const ends = (status?.containerStatuses ?? []).map(({ state }) => parseTime(state?.terminated?.finishedAt) ?? 0);
  return Math.max(0, ...ends) || (parseTime(metadata.deletionTimestamp) ?? Date.parse(metadata.creationTimestamp));
}

/**
 * Milliseconds to wait before the next pod is created: 10 s after a failure, doubled for each further failure since the
 * last success.
 */
function backOffInMs({ job, pods, now }: ObservedJob): number {
  const ended = pods
    .filter((pod) => podOutcome(pod, job) && !isIgnored(pod, job))
    .sort((a, b) => finishTimeOf(b) - finishTimeOf(a));
  const success = ended.findIndex((pod) => podOutcome(pod, job) === "succeeded");
  const failures = success < 0 ? ended.length : success;
  if (failures === 0) return 0;
  const delay = Math.min(FIRST_BACK_OFF_MS * 2 ** (failures - 1), MAX_BACK_OFF_MS);
  return Math.max(0, finishTimeOf(ended[0] as Stored<Pod>) + delay - now);
}

function wantedActive({ job, pods }: ObservedJob): number {
  const { parallelism = 1, completions, suspend } = job.spec ?? {};
  if (suspend) return 0;
  const { succeeded } = totals(job.status ?? {});
  const active = pods.filter(isActive).length;
  if (completions === undefined) return succeeded > 0 ? Math.min(active, parallelism) : parallelism;
  return Math.min(parallelism, completions - succeeded - recordedFailedIndexes(job).size);
}

const recordedFailedIndexes = ({ spec, status }: Job): Set<number> =>
  parseIndexes((status as { failedIndexes?: string } | undefined)?.failedIndexes, spec?.completions);

/** Pods that are being deleted, but have not ended yet. They must be gone before they are replaced. */
const blocksReplacement = (pod: Stored<Pod>, job: Job) => isDeleting(pod) && !podOutcome(pod, job);

function chooseIndexes({ job, pods }: ObservedJob, count: number): (number | undefined)[] {
  if (!isIndexed(job)) return Array(count).fill(undefined);
  const done = parseIndexes(job.status?.completedIndexes, job.spec?.completions);
  const taken = pods.filter((pod) => isActive(pod) || blocksReplacement(pod, job)).map((pod) => indexOf(pod) ?? -1);
  return freeIndexes(job.spec?.completions ?? 0, new Set([...done, ...recordedFailedIndexes(job), ...taken]), count);
}

/**
 * Up to `count` pods whose back-off is over, and the milliseconds to wait for others (0 or MAX_SAFE_INTEGER if none).
 * If failures are counted per index, each index has its own back-off.
 */
function choosePodsToCreate(observed: ObservedJob, count: number): { create: (number | undefined)[]; waitMs: number } {
  if (!countsByIndex(observed.job)) {
    const waitMs = backOffInMs(observed);
    return { create: waitMs === 0 ? chooseIndexes(observed, count) : [], waitMs };
  }
  const backOffs = chooseIndexes(observed, observed.job.spec?.completions ?? 0).map((index) => ({
    index,
    waitMs: backOffInMs({ ...observed, pods: observed.pods.filter((pod) => indexOf(pod) === index) }),
  }));
  const due = backOffs.filter(({ waitMs }) => waitMs === 0).slice(0, count);
  const pendingWaitsMs = backOffs.flatMap(({ waitMs }) => (waitMs > 0 ? [waitMs] : []));
  return { create: due.map(({ index }) => index), waitMs: Math.min(...pendingWaitsMs, Number.MAX_SAFE_INTEGER) };
}

export function planJob(observed: ObservedJob): JobPlan {
  const { job, pods } = observed;
  const active = pods.filter(isActive);
  if (isDeleting(job) || isFinished(job)) return { create: [], remove: [] };
  const outcome = recordedOutcome(job) ?? decideOutcome(observed);
  if (outcome) return { outcome, create: [], remove: active };
  const deadline = deadlineInMs(observed);
  const wanted = Math.max(0, wantedActive(observed));
  const missing = wanted - active.length - pods.filter((pod) => blocksReplacement(pod, job)).length;
  const { create, waitMs } = missing > 0 ? choosePodsToCreate(observed, missing) : { create: [], waitMs: 0 };
  const againInMs = shortestDelay([deadline, waitMs < Number.MAX_SAFE_INTEGER ? waitMs : undefined]);
  return { create, remove: active.slice(wanted), ...(againInMs !== undefined && { againInMs }) };
}
