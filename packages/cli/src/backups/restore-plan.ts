/** Finds and checks the backup of a restore, for each place that it can come from. Planning changes nothing. */

import { basename, join } from "node:path";
import type { BackupContext, BackupModule, BackupResult, Loss, Restart } from "@coracle/backup";
import {
  type FetchResult,
  fetchBackup,
  type InstallResult,
  openBackups,
  parseDestination,
  type RestoreResult,
  storeOf,
  type Unsuited,
} from "@coracle/backup/archive";
import { flagsFor, isAccepted } from "@coracle/base";
import { writeErr } from "@coracle/base/terminal";
import { backupModuleOf, originOf } from "../deployment/backup-context.ts";
import { namespaceOf, type SystemDeployment } from "../deployment/deployment.ts";
import { namingOf } from "../deployment/named-system.ts";
import { CliError, usageError } from "../errors.ts";
import type { ClusterRef } from "../hints.ts";
import { titleOf } from "../installations/labels.ts";
import { findLosses, lossesText, refuseUnsafe } from "../losses/find.ts";
import { type Agent, askAgent, findAgent, readyPodOf } from "./agent.ts";
import { fetchFromAgent, refusalOfOldPod, runInAgent } from "./agent-command.ts";
import { backupSystemOf, type Selection, withinTimeout } from "./archive.ts";
import { findLocalBackup } from "./folders.ts";
import { runBackupJob } from "./jobs.ts";
import { claimsInTheWay, runningStoreOf, withLineage } from "./lineage.ts";
import { checkInstall, runInstall } from "./member-install.ts";
import type { RestoreRequest } from "./restore-request.ts";
import { type RestoreRoute, restoreRouteOf } from "./restore-route.ts";
import { scratchFolder } from "./scratch.ts";
import { urlOf } from "./settings.ts";

/** Runs part of a command under a title, below which its progress is shown. Without one, only the progress is. */
export type RunStep = <T>(title: string | undefined, run: (context: BackupContext) => Promise<T>) => Promise<T>;

export interface RestoreInputs extends RestoreRequest {
  readonly clusterRef: ClusterRef;
  readonly deployment: SystemDeployment;
  readonly step: RunStep;
}

/** Where the replaced data is, and the options of `coracle restore` that bring it back. */
export interface Replaced {
  readonly location: string;
  readonly args: readonly string[];
}

export interface RestorePlan {
  readonly name: string;
  /** The archived store that it restores, if that is known. */
  readonly store?: string | undefined;
  /** What the check has found. */
  readonly findings: readonly string[];
  /** Undefined if they can't be known beforehand. */
  readonly losses?: readonly Loss[];
  /** Whether `run` keeps what it replaces, so that no copy is needed on this machine. */
  readonly keepsReplaced?: boolean;
  run(
    context: BackupContext,
    present: { readonly isUnsaved: boolean },
  ): Promise<{ readonly result: BackupResult; readonly replaced?: Replaced }>;
}

const CHECK_TITLE = "Check the backup";

/** What is found out before a route is chosen. */
interface Survey {
  /** Set if it can read the backup. */
  readonly agent?: Agent;
  readonly foreignUrl?: string | undefined;
  /** Set if the members can install it. */
  readonly install?: InstallResult | undefined;
  readonly canAgentLoad?: boolean;
}

type Planner = (inputs: RestoreInputs, survey: Survey) => Promise<RestorePlan>;

const planners: Record<RestoreRoute, Planner> = {
  folder: planLocal,
  job: planJob,
  install: planInstall,
  "in-agent": planInPod,
  "through-here": planThroughHere,
};

export async function planRestore(inputs: RestoreInputs): Promise<RestorePlan & { readonly route: RestoreRoute }> {
  const { deployment, step, selection, only, source } = inputs;
  const survey = await surveyFor(inputs);
  const route = restoreRouteOf({
    source,
    canInstall: survey.install !== undefined,
    canAgentLoad: survey.canAgentLoad === true,
  });
  const plan = { ...(await planners[route](inputs, survey)), route };
  if (!deployment.system.hasStandby || only !== undefined || selection.shard !== undefined) return plan;
  const claims = await step(undefined, (context) => claimsInTheWay(deployment, context, plan.store ?? selection.store));
  return { ...plan, findings: [...plan.findings, ...claims] };
}

async function surveyFor(inputs: RestoreInputs): Promise<Survey> {
  const { deployment, source, only } = inputs;
  if (source === "local" || source === "job") return {};
  const { load, install } = await backupSystemOf(deployment.system);
  const found = source === "agent" ? { agent: await requireAgent(deployment) } : install && (await agentForUrl(inputs));
  if (!found || !load || only !== undefined) return found ?? {};
  const restart = await planRestart(inputs);
  // Members whose PVCs are to be deleted may remember this very restore. It is no repetition then.
  const deletesPvcs = Boolean(restart?.losses.length) && isAccepted(inputs, "--delete-old-pvcs");
  const accepted = deletesPvcs ? (["--discard-newer-writes"] as const) : inputs.accepted;
  const answer =
    install &&
    (await inputs.step(undefined, async (context) => {
      const checked = await checkInstall({ ...inputs, ...found, accepted }, context);
      return "unsuited" in checked ? sayWhy(context, checked) : checked;
    }));
  // An agent before 0.5.0 knows none of the flags. This machine can tell the harms apart in its place.
  const lacksFlags =
    flagsFor("backups restore", inputs).length > 0 &&
    (await askAgent(found.agent).catch(() => undefined))?.release === undefined;
  return { ...found, install: answer, canAgentLoad: !restart && !lacksFlags };
}

const sayWhy = ({ log }: BackupContext, { unsuited }: Unsuited): undefined =>
  void log(`The backup will go through the members' log: ${unsuited}`);

async function requireAgent(deployment: SystemDeployment): Promise<Agent> {
  const agent = await findAgent(deployment);
  if (agent) return agent;
  throw new CliError(
    `${titleOf(deployment.system)} in namespace ${namespaceOf(deployment)} has no destination for backups. Nothing was changed. Name one with --from URL.`,
  );
}

/** A URL is also the way to do without the agent. */
async function agentForUrl({
  deployment,
  from,
}: RestoreInputs): Promise<(Survey & { readonly agent: Agent }) | undefined> {
  const agent = await findAgent(deployment).catch(() => undefined);
  if (!agent || !(await readyPodOf(agent).catch(() => undefined))) return undefined;
  const { url, kind } = parseDestination(from);
  const isOwn = url === parseDestination(urlOf(agent.settings)).url;
  // In a pod, a folder's name means another folder.
  if (kind !== "bucket" && !(isOwn && agent.settings.folder !== undefined)) return undefined;
  return { agent, foreignUrl: isOwn ? undefined : from };
}

async function planLocal(inputs: RestoreInputs): Promise<RestorePlan> {
  const { clusterRef, deployment, from } = inputs;
  const origin = await originOf(clusterRef, deployment.system, namespaceOf(deployment));
  const folder = await findLocalBackup(clusterRef.home, deployment.system, from, origin);
  await requireAcceptance(inputs);
  return planFolder(inputs, folder);
}

/** `origin` is the store and the moment that the folder was rebuilt from, if it comes from an archive. */
async function planFolder(inputs: RestoreInputs, folder: string, origin: Selection = {}): Promise<RestorePlan> {
  const { deployment, step, only, selection, isForced, accepted } = inputs;
  const module = (await backupModuleOf(deployment.system)) as BackupModule;
  const options = {
    folder,
    only,
    shard: selection.shard,
    isForced,
    accepted,
    uncheckedRoom: new Map<string, number>(),
  };
  return {
    name: folder,
    store: origin.store,
    findings: [],
    losses: await step(CHECK_TITLE, (context) => findLosses(deployment, context, { kind: "restore", ...options })),
    async run(context, present) {
      const restore = (context: BackupContext) => module.restore(context, { ...options, ...present });
      // One pod that rejoins the others begins no new history.
      if (only !== undefined) return { result: await restore(context) };
      const { identities } = selection;
      const restored = {
        ...origin,
        ...shardOf(selection),
        ...(deployment.system.hasStandby && identities && { identities }),
      };
      return { result: await withLineage(deployment, context, restored, restore) };
    },
  };
}

const shardOf = ({ shard }: Selection): Selection => (shard === undefined ? {} : { shard });

async function planThroughHere(inputs: RestoreInputs, { agent }: Survey): Promise<RestorePlan> {
  if (inputs.source === "agent" && agent) {
    const selection = await withOwnStore(agent, inputs.selection);
    return planRebuilt(inputs, urlOf(agent.settings), (context, { folder, signal }) =>
      fetchFromAgent({ ...selection, agent, context, signal }, folder),
    );
  }
  const system = await backupSystemOf(inputs.deployment.system);
  using destination = await openBackups(inputs.from, namingOf(inputs.deployment.system));
  const store = storeOf(destination, inputs.selection.store);
  const runningStore = await runningStoreOf(inputs.deployment);
  return await planRebuilt(inputs, destination.url, ({ log }, target) =>
    fetchBackup(system, { ...inputs.selection, ...target, store, runningStore, destination, log }),
  );
}

type Fetch = (
  context: BackupContext,
  target: { readonly folder: string; readonly scratch: string; readonly signal: AbortSignal },
) => Promise<FetchResult>;

async function planRebuilt(inputs: RestoreInputs, url: string, fetch: Fetch): Promise<RestorePlan> {
  await requireAcceptance(inputs);
  const scratch = await scratchFolder(inputs.clusterRef.home);
  const folder = join(scratch, "backup");
  const fetched = await inputs.step(`Fetch the backup from ${url}`, (context) =>
    withinTimeout(inputs.timeoutMs, (signal) => fetch(context, { folder, scratch, signal })),
  );
  const { store, timeMs } = fetched;
  const plan = await planFolder(inputs, folder, { store, toTimeMs: timeMs });
  return {
    ...plan,
    name: momentIn(url, timeMs),
    findings: findingsOf(fetched),
    // A system may report the time of the last write in the file, but the moment that was rebuilt is later.
    run: async (context, present) => ({ result: { store, ...(await plan.run(context, present)).result, timeMs } }),
  };
}

const momentIn = (url: string, timeMs: number | undefined): string =>
  timeMs === undefined ? url : `${url} as of ${new Date(timeMs).toISOString()}`;

const findingsOf = ({ store, summary, warnings }: FetchResult): string[] => [`Store ${store}: ${summary}`, ...warnings];

/** If it shows only in the members' copies that they can't install the backup, it goes through this machine after all. */
async function planInstall(given: RestoreInputs, survey: Survey): Promise<RestorePlan> {
  const inputs = { ...given, agent: survey.agent as Agent, foreignUrl: survey.foreignUrl };
  const checked = survey.install as InstallResult;
  return {
    name: momentIn(inputs.foreignUrl ?? urlOf(inputs.agent.settings), checked.timeMs),
    store: checked.store,
    findings: checked.outcome === "planned" || inputs.isDryRun ? [checked.text] : [],
    ...(checked.outcome === "planned" && { losses: [] }),
    async run(context, present) {
      const result = await runInstall(inputs, context, checked);
      if (!("unsuited" in result)) return { result };
      sayWhy(context, result);
      const { losses = [], run } = await planThroughHere({ ...given, step: (_, work) => work(context) }, survey);
      refuseUnsafe(losses, inputs);
      if (losses.every(({ kind }) => kind === "unsafe")) return run(context, present);
      throw new CliError(
        "The store has got data meanwhile. Nothing was changed. To replace it, run the command again.",
      );
    },
  };
}

/** A single shard belongs with the shards that stay, also if the destination has earlier installations. */
async function withOwnStore(agent: Agent, selection: Selection): Promise<Selection> {
  if (selection.shard === undefined || selection.store !== undefined) return selection;
  const store = (await askAgent(agent).catch(() => undefined))?.store;
  return store ? { ...selection, store } : selection;
}

/** The data stays in the cluster. The restore makes its own checks, so a rehearsal is only for a user who decides. */
async function planInPod(inputs: RestoreInputs, survey: Survey): Promise<RestorePlan> {
  const { deployment, step, timeoutMs, isDryRun, isConfirmed } = inputs;
  const [agent, flags] = [survey.agent as Agent, flagsFor("backups restore", inputs)];
  const wanted = await withOwnStore(agent, inputs.selection);
  const rehearse = (context: BackupContext) =>
    withinTimeout(timeoutMs, (signal) =>
      runInAgent<FetchResult>({ ...wanted, agent, context, signal }, "restore", "--dry-run", ...flags),
    );
  const checked = isDryRun || !isConfirmed ? await step(CHECK_TITLE, rehearse) : undefined;
  // The newest moment moves on while the user reads.
  const selection = { ...wanted, ...(checked && { store: checked.store, toTimeMs: checked.timeMs }) };
  // An agent that fails, for example at a lost shard or a full bucket, can't archive the present data.
  const status = await askAgent(agent).catch(() => undefined);
  const keepsReplaced = !inputs.skipsBackup && status?.state === "ok";
  const scope = selection.shard === undefined ? titleOf(deployment.system) : `shard ${selection.shard}`;
  return {
    name: momentIn(urlOf(agent.settings), selection.toTimeMs),
    store: selection.store,
    findings: checked ? [checked.text] : [],
    losses: [{ kind: "data", text: `All that ${scope} holds now is replaced.` }],
    keepsReplaced,
    async run(context) {
      const args = ["restore", "--yes", ...flags, ...(keepsReplaced ? [] : ["--no-backup"])];
      const load = (signal: AbortSignal) =>
        runInAgent<RestoreResult>({ ...selection, agent, context, signal }, ...args);
      const { undo, ...result } = await withinTimeout(timeoutMs, load, "The restore may go on in the agent's pod.");
      return { result, ...(undo && { replaced: archivedAt(undo) }) };
    },
  };
}

const archivedAt = ({ url, store, timeMs }: NonNullable<RestoreResult["undo"]>): Replaced => ({
  location: `${url}, until its retention ends`,
  args: ["--store", store, "--to-time", new Date(timeMs).toISOString()],
});

/** Only a Job sees the volume with the backups. It checks the backup itself, and saves what it replaces beside it. */
async function planJob(inputs: RestoreInputs): Promise<RestorePlan> {
  const { deployment, step, from, selection, isDryRun } = inputs;
  if (inputs.skipsBackup)
    throw usageError(
      "--no-backup does not apply: a restore from the backup volume always keeps what it replaces. Nothing was changed.",
    );
  const flags = [
    ...(selection.shard === undefined ? [] : ["--shard", String(selection.shard)]),
    ...flagsFor("kvstore restore", inputs),
  ];
  const runJob = (context: BackupContext, ...more: string[]) =>
    runBackupJob(context, deployment.system, { verb: "restore", from }, [...flags, ...more], inputs.timeoutMs).catch(
      (error: unknown) => Promise.reject(refusalOfOldPod(error, "The image of the Job", "kvstore restore") ?? error),
    );
  const restart = await planRestart(inputs);
  await requireAcceptance(inputs, async () => restart);
  // A dry run needs every primary.
  const check = (context: BackupContext) => runJob(context, restart ? "--check" : "--dry-run");
  return {
    name: from,
    keepsReplaced: true,
    findings: isDryRun || restart ? [(await step(CHECK_TITLE, check)).text] : [],
    ...(restart && restart.losses.length > 0 && { losses: restart.losses }),
    async run(context) {
      await restart?.run(context);
      const { replaced: file, ...result } = await withLineage(deployment, context, shardOf(selection), runJob);
      return { result, ...(file && { replaced: { location: "the backup volume", args: ["--from", basename(file)] } }) };
    },
  };
}

/** Refuses harm that is not accepted before the backup is read, which may take hours. A dry run goes on to check it. */
async function requireAcceptance(inputs: RestoreInputs, findRestart = planRestart): Promise<void> {
  if (inputs.isForced || inputs.isDryRun) return;
  const losses = (await findRestart(inputs))?.losses.filter(({ kind }) => kind === "unsafe") ?? [];
  if (losses.some(({ harm }) => !isAccepted(inputs, harm))) writeErr(`${lossesText(losses)}\n`);
  refuseUnsafe(losses, inputs);
}

async function planRestart({
  deployment,
  step,
  selection,
  isForced,
  accepted,
}: RestoreInputs): Promise<Restart | undefined> {
  const module = await backupModuleOf(deployment.system);
  return step(undefined, async (context) =>
    module?.planRestart?.(context, { shard: selection.shard, isForced, accepted }),
  );
}
