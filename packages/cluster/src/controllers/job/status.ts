/** Computes a Job's status and conditions. */
import type { Job, JobCondition, JobStatus } from "kubernetes-types/batch/v1.js";
import type { Pod } from "kubernetes-types/core/v1.js";
import { isTerminated } from "../../machinery/pod-spec/phase.ts";
import { timestamp } from "../../machinery/time.ts";
import { findCondition, withCondition } from "../harness/conditions.ts";
import { isDeleting } from "../harness/owners.ts";
import { isActive, isReady } from "../harness/pods.ts";
import type { JobOutcome, JobPlan } from "./decide.ts";

interface JobStatusInputs {
  readonly job: Job;
  /** The job's pods after the plan was carried out. */
  readonly pods: readonly Pod[];
  readonly plan: JobPlan;
  readonly areEndedPodsCounted: boolean;
  readonly now: number;
}

/** The condition that announces the result while pods are still being stopped. */
const interimConditions: Readonly<Record<JobOutcome["type"], string>> = {
  Failed: "FailureTarget",
  Complete: "SuccessCriteriaMet",
};

const condition = (type: string, status: string, reason: string, message: string, now: number): JobCondition => ({
  type,
  status,
  reason,
  message,
  lastProbeTime: timestamp(now),
});

/** Keeps the old condition, with its probe time, if neither status nor reason changes. */
function setCondition(conditions: JobCondition[] | undefined, next: JobCondition, now: number): JobCondition[] {
  const old = findCondition(conditions, next.type);
  return old?.status === next.status && old.reason === next.reason
    ? (conditions ?? [])
    : withCondition(conditions, next, now);
}

function suspension({ spec, status }: Job, now: number): JobCondition | undefined {
  if (spec?.suspend) return condition("Suspended", "True", "JobSuspended", "Job suspended", now);
  const wasSuspended = findCondition(status?.conditions, "Suspended")?.status === "True";
  return wasSuspended ? condition("Suspended", "False", "JobResumed", "Job resumed", now) : undefined;
}

/** The conditions and times of the job. */
function progress({ job, pods, plan: { outcome }, areEndedPodsCounted, now }: JobStatusInputs): Partial<JobStatus> {
  const isStopped = !pods.some((pod) => isActive(pod) || (isDeleting(pod) && !isTerminated(pod)));
  let { conditions } = job.status ?? {};
  const suspended = outcome ? undefined : suspension(job, now);
  if (suspended) conditions = setCondition(conditions, suspended, now);
  if (!outcome) return conditions ? { conditions } : {};
  const { type, reason, message } = outcome;
  conditions = setCondition(conditions, condition(interimConditions[type], "True", reason, message, now), now);
  if (!isStopped || !areEndedPodsCounted) return { conditions };
  conditions = setCondition(conditions, condition(type, "True", reason, message, now), now);
  return { conditions, ...(type === "Complete" && { completionTime: timestamp(now) }) };
}

/** The start time is set when the job is first seen without `suspend`, and again each time it is resumed. */
function startTime({ spec, status }: Job, now: number): Partial<JobStatus> {
  if (spec?.suspend) return { startTime: undefined };
  return { startTime: status?.startTime ?? timestamp(now) };
}

/** Kubernetes omits these counters if they are zero. */
const omittedIfZero = ["active", "succeeded", "failed"];

/** The job's status. The counters are taken from the given job. */
export function jobStatus(observed: JobStatusInputs): JobStatus {
  const { job, pods, now } = observed;
  const active = pods.filter(isActive);
  const counts = {
    active: active.length,
    ready: active.filter(isReady).length,
    terminating: pods.filter((pod) => isDeleting(pod) && !isTerminated(pod)).length,
  };
  const { active: _, ...rest } = job.status ?? {};
  const status = { ...rest, ...startTime(job, now), ...counts, ...progress(observed) };
  return Object.fromEntries(
    Object.entries(status).filter(
      ([key, value]) => value !== undefined && !(value === 0 && omittedIfZero.includes(key)),
    ),
  );
}
