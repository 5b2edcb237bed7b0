/** Backs up and restores with Jobs made from the system's own CronJob, whose pods can reach the backup volume. */

import { setTimeout as delay } from "node:timers/promises";
import type { BackupContext } from "@coracle/backup";
import { isKubeError, type KubeClient, nameOf, resource, resources } from "@coracle/kube";
import type { CronJob, Job } from "kubernetes-types/batch/v1.js";
import { CliError } from "../errors.ts";
import { ignoring, readLog, trueCondition } from "../objects.ts";
import type { System } from "../systems.ts";

export const cronJobs = resource<CronJob>("batch/v1", "cronjobs");
const jobs = resource<Job>("batch/v1", "jobs");
const POLL_MS = 200;
/** A running job's log is read once per this many polls. */
const POLLS_PER_READ = 10;
/** A job's lines that say how far it has got. They are shown while it runs, and are no part of its result. */
const PROGRESS = /^progress: (.*)\n?/gm;

/** How long a job stays if the command that made it was interrupted. */
const TTL_SECONDS = 600;

type BackupTask = { readonly verb: "backup" } | { readonly verb: "restore"; readonly from: string };

/** `flags` are added to the program's arguments. */
export async function runBackupJob(context: BackupContext, system: System, task: BackupTask, flags: readonly string[]) {
  const { kube, namespace, timeoutMs = 600_000 } = context;
  const rule = system.restore as NonNullable<System["restore"]>;
  const cronJob = await kube.get(cronJobs, rule.cronJob, { namespace });
  const job = jobFrom(cronJob, task.verb, (own) => [
    ...(task.verb === "backup" ? own : [...rule.args, "--from", task.from]),
    ...flags,
  ]);
  const name = nameOf(await kube.create(jobs, job, { namespace }));
  context.log(`job/${name}`);
  const log = await outcomeOf(context, name, timeoutMs).finally(() =>
    deleteFinished(context, rule.cronJob, name).catch((error: Error) =>
      context.log(`job/${name} stays: ${error.message}`),
    ),
  );
  const title = task.verb === "backup" ? `Back up ${system.name}` : `Restore ${system.name} from ${task.from}`;
  return { system: system.name, title, ...task, log, text: log };
}

/** Even a finished pod keeps its PVC from being deleted. Jobs without a TTL were left by an earlier release. */
async function deleteFinished({ kube, namespace }: BackupContext, cronJob: string, own: string): Promise<void> {
  const isLeftOver = ({ metadata, spec }: Job): boolean =>
    [`${cronJob}-backup-`, `${cronJob}-restore-`].includes(metadata?.generateName ?? "") &&
    spec?.ttlSecondsAfterFinished === undefined;
  for (const job of (await kube.list(jobs, { namespace })).items) {
    const isFinished = trueCondition(job, "Complete") ?? trueCondition(job, "Failed");
    if (isFinished && (nameOf(job) === own || isLeftOver(job)))
      await kube.delete(jobs, nameOf(job), { namespace, propagation: "Background" }).catch(ignoring("not-found"));
  }
}

/** The job makes a single attempt. If a restore fails, it reports why, and the user decides what to do next. */
function jobFrom({ metadata, spec }: CronJob, verb: string, argsOf: (own: readonly string[]) => string[]): Job {
  const { template, ...rest } = spec?.jobTemplate.spec ?? {};
  const pod = template?.spec;
  const [container, ...others] = pod?.containers ?? [];
  if (!pod || !container) throw new CliError(`cronjob/${metadata?.name} has no container.`);
  const args = argsOf(container.args ?? []);
  return {
    apiVersion: "batch/v1",
    kind: "Job",
    metadata: { generateName: `${metadata?.name}-${verb}-`, labels: { ...template?.metadata?.labels } },
    spec: {
      ...rest,
      backoffLimit: 0,
      ttlSecondsAfterFinished: TTL_SECONDS,
      template: {
        metadata: { labels: { ...template?.metadata?.labels } },
        spec: {
          ...pod,
          restartPolicy: "Never",
          containers: [{ ...container, ...(args.length > 0 && { args }) }, ...others],
        },
      },
    },
  };
}

/** Resolves with the job's output. Rejects with the output if the job failed. */
async function outcomeOf({ kube, namespace, log }: BackupContext, name: string, timeoutMs: number): Promise<string> {
  const deadline = performance.now() + timeoutMs;
  const output = async (): Promise<string> => (await logOf(kube, namespace, name)).replace(PROGRESS, "").trim();
  let shown: string | undefined;
  for (let polls = 0; ; polls++) {
    const job = await kube.get(jobs, name, { namespace });
    if (trueCondition(job, "Complete")) return output();
    const failed = trueCondition(job, "Failed");
    if (failed) throw new CliError(`job/${name} failed: ${failed.message ?? failed.reason}\n${await output()}`);
    if (performance.now() > deadline)
      throw new CliError(
        `job/${name} did not end within ${timeoutMs / 1000} s. It goes on: kubectl logs -n ${namespace} job/${name}`,
      );
    if (polls % POLLS_PER_READ === 0) {
      const latest = [...(await logOf(kube, namespace, name).catch(() => "")).matchAll(PROGRESS)].at(-1)?.[1];
      if (latest !== undefined && latest !== shown) log(latest);
      shown = latest ?? shown;
    }
    await delay(POLL_MS);
  }
}

async function logOf(kube: KubeClient, namespace: string, job: string): Promise<string> {
  const { items } = await kube.list(resources.pods, { namespace, labelSelector: `job-name=${job}` });
  const logs = items.map(nameOf).map((pod) =>
    readLog(kube, pod, { namespace }).catch((error: unknown) => {
      if (!isKubeError(error)) throw error;
      return `(no log of ${pod}: ${error.message})`;
    }),
  );
  return (await Promise.all(logs)).join("\n").trim();
}
