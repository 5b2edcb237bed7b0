/** Backs up and restores with Jobs made from the system's own CronJob, whose pods can reach the backup volume. */

import { setTimeout as delay } from "node:timers/promises";
import { type BackupContext, JSON_LINES_VARIABLE, olderReplacedIn, parsePodLine } from "@coracle/backup";
import {
  isKubeError,
  type KubeClient,
  mainContainer,
  mainContainerName,
  nameOf,
  resource,
  resources,
} from "@coracle/kube";
import type { CronJob, Job } from "kubernetes-types/batch/v1.js";
import type { Container, PodSpec } from "kubernetes-types/core/v1.js";
import { namespaceOf, type SystemDeployment } from "../deployment/deployment.ts";
import type { System } from "../deployment/systems.ts";
import { CliError } from "../errors.ts";
import { ignoring, readLog, trueCondition } from "../objects/objects.ts";
import { whyNotReady } from "../readiness/why-not-ready.ts";

export const cronJobs = resource<CronJob>("batch/v1", "cronjobs");
const jobs = resource<Job>("batch/v1", "jobs");
const POLL_MS = 200;
/** A running job's log is read once per this many polls. */
const POLLS_PER_READ = 10;

/** How long a job stays if the command that made it was interrupted. */
const TTL_SECONDS = 600;
/** Replaces the CronJob's deadline, which would kill a large restore. It equals the largest `--timeout`. */
const DEADLINE_SECONDS = 86_400;
/** Images have no shell, and that of an earlier release has no command for this. */
const LIST_FILES = `console.log(JSON.stringify(require("node:fs").readdirSync(process.argv[1]).sort()))`;

type BackupTask = { readonly verb: "backup" } | { readonly verb: "restore"; readonly from: string };

type RestoreRule = NonNullable<System["restore"]>;

/**
 * `flags` are added to the program's arguments. The context's timeout is for the pod to start. After that, the data takes
 * as long as it needs, unless there is a `limitMs`.
 */
export async function runBackupJob(
  context: BackupContext,
  system: System,
  task: BackupTask,
  flags: readonly string[],
  limitMs?: number,
) {
  const rule = system.restore as RestoreRule;
  const change: ContainerChange = ({ args: own = [], env = [] }) => {
    const args = [...(task.verb === "backup" ? own : [...rule.args, "--from", task.from]), ...flags];
    return { ...(args.length > 0 && { args }), env: [...env, JSON_LINES_VARIABLE] };
  };
  const { text: log, replaced = olderReplacedIn(log) } = await runJob(context, rule, task.verb, change, limitMs);
  const title = task.verb === "backup" ? `Back up ${system.name}` : `Restore ${system.name} from ${task.from}`;
  return { system: system.name, title, ...task, log, text: log, ...(replaced && { replaced }) };
}

/** The names of kvstore's backups on the CronJob's PVC, which only a pod can read. They are not checked. */
export async function listByJob(context: BackupContext, rule: RestoreRule): Promise<string[]> {
  const change: ContainerChange = ({ volumeMounts }, { volumes }) => {
    const volume = volumes?.find(({ persistentVolumeClaim }) => persistentVolumeClaim);
    const mount = volumeMounts?.find(({ name }) => name === volume?.name);
    if (!mount) throw new CliError(`cronjob/${rule.cronJob} mounts no PVC.`);
    return { command: ["node", "-e", LIST_FILES], args: [mount.mountPath] };
  };
  const { text: log } = await runJob(context, rule, "list", change, context.timeoutMs);
  const [line] = /^\[.*\]$/m.exec(log) ?? [];
  if (!line) throw new CliError(`The job printed no list. ${log}`);
  return (JSON.parse(line) as string[]).filter((name) => name.endsWith(".kvbackup"));
}

/** A restore's Job goes on if the command that made it is interrupted. */
export async function restoreJobWarnings(deployment: SystemDeployment): Promise<string[]> {
  const { kube, system } = deployment;
  if (!system.restore) return [];
  const [namespace, prefix] = [namespaceOf(deployment), `${system.restore.cronJob}-restore-`];
  const found = await kube.list(jobs, { namespace }).catch(ignoring("forbidden"));
  return (found?.items ?? [])
    .filter((job) => job.metadata?.generateName === prefix && !isFinished(job))
    .map(
      (job) =>
        `job/${nameOf(job)} is restoring a backup, and will replace all data. Keep clients away until it has ended.`,
    );
}

const isFinished = (job: Job): boolean => Boolean(trueCondition(job, "Complete") ?? trueCondition(job, "Failed"));

type ContainerChange = (container: Container, pod: PodSpec) => Partial<Container>;

async function runJob(
  context: BackupContext,
  { cronJob }: RestoreRule,
  verb: string,
  change: ContainerChange,
  limitMs = Infinity,
): Promise<JobReport> {
  const { kube, namespace, log } = context;
  const job = jobFrom(await kube.get(cronJobs, cronJob, { namespace }), verb, change);
  const name = nameOf(await kube.create(jobs, job, { namespace }));
  log(`job/${name}`);
  return outcomeOf(context, name, limitMs).finally(() =>
    deleteFinished(context, cronJob, name).catch((error: Error) => log(`job/${name} stays: ${error.message}`)),
  );
}

/** Even a finished pod keeps its PVC from being deleted. Jobs without a TTL were left by an earlier release. */
async function deleteFinished({ kube, namespace }: BackupContext, cronJob: string, own: string): Promise<void> {
  const isLeftOver = ({ metadata, spec }: Job): boolean =>
    [`${cronJob}-backup-`, `${cronJob}-restore-`].includes(metadata?.generateName ?? "") &&
    spec?.ttlSecondsAfterFinished === undefined;
  for (const job of (await kube.list(jobs, { namespace })).items)
    if (isFinished(job) && (nameOf(job) === own || isLeftOver(job)))
      await kube.delete(jobs, nameOf(job), { namespace, propagation: "Background" }).catch(ignoring("not-found"));
}

/** The job makes a single attempt. If a restore fails, it reports why, and the user decides what to do next. */
function jobFrom({ metadata, spec }: CronJob, verb: string, change: ContainerChange): Job {
  const { template, ...rest } = spec?.jobTemplate.spec ?? {};
  const pod = template?.spec;
  const container = mainContainer(template);
  if (!pod || !container) throw new CliError(`cronjob/${metadata?.name} has no container.`);
  return {
    apiVersion: "batch/v1",
    kind: "Job",
    metadata: { generateName: `${metadata?.name}-${verb}-`, labels: { ...template?.metadata?.labels } },
    spec: {
      ...rest,
      backoffLimit: 0,
      activeDeadlineSeconds: DEADLINE_SECONDS,
      ttlSecondsAfterFinished: TTL_SECONDS,
      template: {
        metadata: { labels: { ...template?.metadata?.labels } },
        spec: {
          ...pod,
          restartPolicy: "Never",
          containers: pod.containers.map((each) => (each === container ? { ...each, ...change(each, pod) } : each)),
        },
      },
    },
  };
}

interface JobReport {
  /** All that the job has printed, without its progress. */
  readonly text: string;
  /** How far it has got. */
  readonly progress: string | undefined;
  /** The file in which a restore has saved what it replaced. */
  readonly replaced: string | undefined;
}

function reportIn(log: string): JobReport {
  const lines = log.split("\n").map((line) => ({ line, ...parsePodLine<Partial<JobReport>>(line) }));
  const texts = lines.filter(({ progress }) => progress === undefined).map(({ line, result }) => result?.text ?? line);
  return {
    text: texts.join("\n").trim(),
    progress: lines.findLast(({ progress }) => progress !== undefined)?.progress,
    replaced: lines.findLast(({ result }) => result)?.result?.replaced,
  };
}

/** Resolves with the job's output. Rejects with the output if the job failed. */
async function outcomeOf(context: BackupContext, name: string, limitMs: number): Promise<JobReport> {
  const { kube, namespace, log, timeoutMs = 600_000 } = context;
  const startedAt = performance.now();
  let hasStarted = false;
  const output = async (): Promise<JobReport> => reportIn(await logOf(kube, namespace, name));
  let shown: string | undefined;
  for (let polls = 0; ; polls++) {
    const job = await kube.get(jobs, name, { namespace });
    if (trueCondition(job, "Complete")) return output();
    const failed = trueCondition(job, "Failed");
    if (failed) throw new CliError(`job/${name} failed: ${failed.message ?? failed.reason}\n${(await output()).text}`);
    const waitedMs = performance.now() - startedAt;
    if (!hasStarted && waitedMs > timeoutMs) {
      await requireStarted(context, name, timeoutMs);
      hasStarted = true;
    }
    if (waitedMs > limitMs)
      throw new CliError(
        `job/${name} did not end within ${limitMs / 1000} s. It goes on: kubectl logs -n ${namespace} job/${name}`,
      );
    if (polls % POLLS_PER_READ === 0) {
      const latest = (await output().catch(() => undefined))?.progress;
      if (latest !== undefined && latest !== shown) log(latest);
      shown = latest ?? shown;
    }
    await delay(POLL_MS);
  }
}

/** Deletes a job that has not begun. It could otherwise replace the data hours later, when nobody expects that. */
async function requireStarted({ kube, namespace }: BackupContext, job: string, timeoutMs: number): Promise<void> {
  const [pod] = (await kube.list(resources.pods, { namespace, labelSelector: `job-name=${job}` })).items;
  if (pod && pod.status?.phase !== "Pending") return;
  await kube.delete(jobs, job, { namespace, propagation: "Background" });
  const reason = pod ? `its pod ${whyNotReady(pod) ?? "is pending"}` : "it has no pod";
  throw new CliError(`job/${job} did not start within ${timeoutMs / 1000} s, and is deleted: ${reason}`);
}

async function logOf(kube: KubeClient, namespace: string, job: string): Promise<string> {
  const { items } = await kube.list(resources.pods, { namespace, labelSelector: `job-name=${job}` });
  const logs = items.map((pod) =>
    readLog(kube, nameOf(pod), { namespace, container: mainContainerName(pod) }).catch((error: unknown) => {
      if (!isKubeError(error)) throw error;
      return `(no log of ${nameOf(pod)}: ${error.message})`;
    }),
  );
  return (await Promise.all(logs)).join("\n").trim();
}
