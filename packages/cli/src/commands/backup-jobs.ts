/** Backs up and restores with Jobs made from the system's own CronJob, whose pods can reach the backup volume. */

import { setTimeout as delay } from "node:timers/promises";
import type { BackupContext } from "@coracle/drill";
import { isKubeError, type KubeClient, nameOf, resource, resources } from "@coracle/kube";
import type { CronJob, Job } from "kubernetes-types/batch/v1.js";
import { CliError, usageError } from "../errors.ts";
import { readLog, trueCondition } from "../objects.ts";
import { timeoutOption } from "../options.ts";
import type { System } from "../systems.ts";
import type { Backups } from "./backup.ts";
import type { OptionValues } from "./types.ts";

const cronJobs = resource<CronJob>("batch/v1", "cronjobs");
const jobs = resource<Job>("batch/v1", "jobs");
const POLL_MS = 200;
/** A running job's log is read once per this many polls. */
const POLLS_PER_READ = 10;
/** A job's lines that say how far it has got. They are shown while it runs, and are no part of its result. */
const PROGRESS = /^progress: (.*)\n?/gm;

interface BackupTask {
  readonly title: string;
  readonly verb: "backup" | "restore";
  /** Only for a restore: the name of the backup. */
  readonly from?: string;
}

export function jobBackups({ name, restore: rules }: System, options: OptionValues): Backups {
  const timeoutMs = timeoutOption(options.timeout, 600);
  if (!rules) throw new CliError(`${name} has no backups (coracle.backup or coracle.restore in its package.json).`);
  if (options.only !== undefined) throw usageError(`${name} can only be restored as a whole. Nothing was changed.`);
  const backupArgs = options.allowMissingSlots === true ? ["--allow-missing-slots"] : [];
  const run = async (context: BackupContext, task: BackupTask) => {
    const { kube, namespace } = context;
    const cronJob = await kube.get(cronJobs, rules.cronJob, { namespace });
    const job = jobFrom(cronJob, task, { backup: backupArgs, restore: rules.args });
    const jobName = nameOf(await kube.create(jobs, job, { namespace }));
    context.log(`job/${jobName}`);
    const log = await outcomeOf(context, jobName, timeoutMs);
    return { system: name, ...task, log, text: log };
  };
  return {
    save: (context) => run(context, { title: `Back up ${name}`, verb: "backup" }),
    // The name can't be checked here: only the job sees the volume with the backups.
    find: async (from) => ({
      name: from,
      restore: (context) => run(context, { title: `Restore ${name} from ${from}`, verb: "restore", from }),
    }),
  };
}

/** The job makes a single attempt. If a restore fails, it reports why, and the user decides what to do next. */
function jobFrom(
  { metadata, spec }: CronJob,
  { verb, from }: BackupTask,
  argsByVerb: Record<BackupTask["verb"], readonly string[]>,
): Job {
  const { template, ...rest } = spec?.jobTemplate.spec ?? {};
  const pod = template?.spec;
  const [container, ...others] = pod?.containers ?? [];
  if (!pod || !container) throw new CliError(`cronjob/${metadata?.name} has no container.`);
  const args =
    verb === "backup"
      ? [...(container.args ?? []), ...argsByVerb.backup]
      : [...argsByVerb.restore, ...(from === undefined ? [] : ["--from", from])];
  return {
    apiVersion: "batch/v1",
    kind: "Job",
    metadata: { generateName: `${metadata?.name}-${verb}-`, labels: { ...template?.metadata?.labels } },
    spec: {
      ...rest,
      backoffLimit: 0,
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
