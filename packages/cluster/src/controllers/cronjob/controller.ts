/** The CronJob controller: creates a Job each time a schedule is due, tracks active Jobs, and deletes old ones. */
import type { CronJob, CronJobStatus, Job } from "kubernetes-types/batch/v1.js";
import type { ObjectReference } from "kubernetes-types/core/v1.js";
import { isStatus } from "../../machinery/errors.ts";
import { parseTime, timestamp } from "../../machinery/time.ts";
import type { Stored } from "../../machinery/types.ts";
import { findCondition } from "../harness/conditions.ts";
import type { Controller, ControllerContext } from "../harness/controller.ts";
import { controllerReference, isControlledBy, isDeleting } from "../harness/owners.ts";
import { type ObjectKey, watchOwned, watchSelf } from "../harness/watch.ts";
import { modifyStatus } from "../harness/writes.ts";
import { isFinished } from "../job/decide.ts";
import { finishedAt } from "../job/ttl.ts";
import { type DueRun, findDue, hasMissedTooMany, parseSchedule, type Schedule } from "./schedule.ts";

const NAME = "cronjob-controller";
const RESOURCE = "cronjobs.batch";
const JOBS = "jobs.batch";

export function cronJobController(context: ControllerContext): Controller {
  const { registry, clock, record } = context;

  async function reconcile({ namespace, name: cronJobName }: ObjectKey): Promise<number | undefined> {
    const cronJob = registry.get(RESOURCE, namespace, cronJobName);
    if (!cronJob || isDeleting(cronJob)) return undefined;
    const children = registry.list(JOBS, { namespace }).filter((job) => isControlledBy(job, cronJob));
    await updateActive(context, cronJob, children);
    await trimHistory(context, cronJob, children);
    if (cronJob.spec?.suspend) return undefined;
    const schedule = readSchedule(cronJob);
    const due = schedule && findDue(cronJob, schedule, clock.now());
    if (due?.dueMs !== undefined)
      await startDue(
        context,
        cronJob,
        due,
        due.dueMs,
        children.filter((job) => !isFinished(job)),
      );
    return due?.nextInMs;
  }

  /** An invalid schedule is reported and not retried, since it stays invalid until somebody changes it. */
  function readSchedule(cronJob: Stored<CronJob>): Schedule | undefined {
    const { schedule = "", timeZone } = cronJob.spec as { schedule?: string; timeZone?: string };
    try {
      return parseSchedule(schedule, timeZone);
    } catch (error) {
      const message = `unparseable schedule: ${JSON.stringify(schedule)} : ${(error as Error).message}`;
      record(cronJob, "Warning", "UnparseableSchedule", message, NAME);
      return undefined;
    }
  }

  return { name: NAME, watches: [watchSelf(RESOURCE), watchOwned(JOBS, "CronJob")], reconcile };
}

const reference = ({ apiVersion, kind, metadata }: Stored<Job>): ObjectReference => {
  const { name: jobName, namespace, uid, resourceVersion } = metadata;
  return { apiVersion, kind, name: jobName, namespace, uid, resourceVersion };
};

const updateStatus = (
  { registry }: ControllerContext,
  cronJob: Stored<CronJob>,
  change: (status: CronJobStatus) => void,
) =>
  modifyStatus(registry, RESOURCE, cronJob, (draft) => {
    draft.status ??= {};
    change(draft.status);
  });

/** Drops finished (reported once) and deleted jobs from `status.active`, and records the last success. */
async function updateActive(
  context: ControllerContext,
  cronJob: Stored<CronJob>,
  children: readonly Stored<Job>[],
): Promise<void> {
  const listed = cronJob.status?.active ?? [];
  const isListed = (job: Stored<Job>) => listed.some(({ uid }) => uid === job.metadata.uid);
  const running = new Map(children.filter((job) => !isFinished(job)).map((job) => [job.metadata.uid, job]));
  const stillActive = listed.filter(({ uid }) => running.has(uid ?? ""));
  for (const job of running.values()) if (!isListed(job)) reportUnexpected(context, cronJob, job);
  for (const job of children) if (isFinished(job) && isListed(job)) reportFinished(context, cronJob, job);
  const successes = children
    .filter(isSuccess)
    .map((job) => parseTime(job.status?.completionTime) ?? finishedAt(job) ?? 0);
  const lastSuccess = Math.max(parseTime(cronJob.status?.lastSuccessfulTime) ?? 0, ...successes);
  await updateStatus(context, cronJob, (status) => {
    if (stillActive.length > 0) status.active = stillActive;
    else delete status.active;
    if (lastSuccess > 0) status.lastSuccessfulTime = timestamp(lastSuccess);
  });
}

const isSuccess = ({ status }: Job) => findCondition(status?.conditions, "Complete")?.status === "True";

function reportFinished({ record }: ControllerContext, cronJob: Stored<CronJob>, job: Stored<Job>): void {
  const condition = isSuccess(job) ? "Complete" : "Failed";
  record(
    cronJob,
    "Normal",
    "SawCompletedJob",
    `Saw completed job: ${job.metadata.name}, condition: ${condition}`,
    NAME,
  );
}

/** Reports a job that the schedule did not start, such as one made by `kubectl create job --from=cronjob/...`. */
function reportUnexpected({ record }: ControllerContext, cronJob: Stored<CronJob>, { metadata }: Stored<Job>): void {
  const message = `Saw a job that the controller did not create or forgot: ${metadata.name}`;
  record(cronJob, "Warning", "UnexpectedJob", message, NAME);
}

/** Removes finished jobs beyond the history limits, oldest first. */
async function trimHistory(
  context: ControllerContext,
  cronJob: Stored<CronJob>,
  children: readonly Stored<Job>[],
): Promise<void> {
  const { successfulJobsHistoryLimit = 3, failedJobsHistoryLimit = 1 } = cronJob.spec ?? {};
  const finished = children.filter(isFinished).sort((a, b) => startOf(a) - startOf(b));
  const successes = finished.filter(isSuccess);
  const failures = finished.filter((job) => !isSuccess(job));
  const surplus = [
    ...successes.slice(0, Math.max(0, successes.length - successfulJobsHistoryLimit)),
    ...failures.slice(0, Math.max(0, failures.length - failedJobsHistoryLimit)),
  ];
  await Promise.all(surplus.map((job) => removeJob(context, cronJob, job)));
}

const startOf = ({ metadata, status }: Stored<Job>) => parseTime(status?.startTime ?? metadata.creationTimestamp) ?? 0;

async function removeJob(
  { registry, record }: ControllerContext,
  cronJob: Stored<CronJob>,
  { metadata }: Stored<Job>,
): Promise<void> {
  await registry.delete(JOBS, metadata.namespace ?? "", metadata.name, { propagationPolicy: "Background" });
  record(cronJob, "Normal", "SuccessfulDelete", `Deleted job ${metadata.name}`, NAME);
}

/** Starts the job that is due, if the concurrency policy allows it. */
async function startDue(
  context: ControllerContext,
  cronJob: Stored<CronJob>,
  due: DueRun,
  dueMs: number,
  running: readonly Stored<Job>[],
) {
  const { record } = context;
  const policy = cronJob.spec?.concurrencyPolicy ?? "Allow";
  if (hasMissedTooMany(due.missed))
    record(
      cronJob,
      "Warning",
      "TooManyMissedTimes",
      "too many missed start times. Set or decrease .spec.startingDeadlineSeconds or check clock skew",
      NAME,
    );
  if (policy === "Forbid" && running.length > 0) {
    const message = "Not starting job because prior execution is running and concurrency policy is Forbid";
    return record(cronJob, "Normal", "JobAlreadyActive", message, NAME);
  }
  if (policy === "Replace") await Promise.all(running.map((job) => removeJob(context, cronJob, job)));
  await createJob(context, cronJob, dueMs);
}

/** The job for one scheduled time. Its name contains the time, so no time gets two jobs. */
export function jobFor(cronJob: Stored<CronJob>, dueMs: number): Job {
  const { metadata, spec } = cronJob.spec!.jobTemplate;
  return {
    apiVersion: "batch/v1",
    kind: "Job",
    metadata: {
      name: `${cronJob.metadata.name}-${Math.floor(dueMs / 60_000)}`,
      namespace: cronJob.metadata.namespace,
      labels: { ...metadata?.labels },
      annotations: { ...metadata?.annotations, "batch.kubernetes.io/cronjob-scheduled-timestamp": timestamp(dueMs) },
      ownerReferences: [controllerReference(cronJob)],
    },
    spec,
  } as Job;
}

async function createJob(context: ControllerContext, cronJob: Stored<CronJob>, dueMs: number): Promise<void> {
  const { registry, record } = context;
  const wanted = jobFor(cronJob, dueMs);
  const { namespace = "", name: jobName = "" } = wanted.metadata ?? {};
  let job: Stored<Job> | undefined;
  try {
    job = await registry.create(JOBS, wanted);
    record(cronJob, "Normal", "SuccessfulCreate", `Created job ${jobName}`, NAME);
  } catch (error) {
    if (!isStatus(error, "AlreadyExists")) {
      record(cronJob, "Warning", "FailedCreate", `Error creating job: ${(error as Error).message}`, NAME);
      throw error;
    }
    job = registry.get(JOBS, namespace, jobName);
  }
  await updateStatus(context, cronJob, (status) => {
    status.lastScheduleTime = timestamp(dueMs);
    if (job && !status.active?.some(({ uid }) => uid === job.metadata.uid))
      status.active = [...(status.active ?? []), reference(job)];
  });
}
