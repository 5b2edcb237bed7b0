import { acceptanceIn, isAccepted } from "@coracle/base";
import { writeErr } from "@coracle/base/terminal";
import { applyAll } from "../apply/all.ts";
import { waitForFirstBackup } from "../backups/first-backup.ts";
import { type AgentPlan, applyAgent, planAgent, prepareFiles, removeAgent } from "../backups/install.ts";
import { recordEarlierRestore } from "../backups/lineage.ts";
import { standbyUrlOf, urlOf } from "../backups/settings.ts";
import type { SetupFlags } from "../backups/setup.ts";
import type { BackupStatus } from "../backups/status.ts";
import { ensureDaemon } from "../cluster/daemon-control.ts";
import { connect } from "../connection/connect.ts";
import { backupContextOf } from "../deployment/backup-context.ts";
import { namespaceOf, planDeployment } from "../deployment/deployment.ts";
import { findExactly } from "../deployment/find-deployment.ts";
import { createMissing } from "../deployment/generated-manifests.ts";
import { rememberFolder } from "../deployment/known-folders.ts";
import type { System } from "../deployment/systems.ts";
import { inspectCapacity, inspectImages, isEmbeddedCluster } from "../doctor/cluster-facts.ts";
import { findingsText } from "../doctor/findings-text.ts";
import { lowestPortOf, lowPorts } from "../doctor/low-ports.ts";
import { CliError, usageError } from "../errors.ts";
import { contextMismatch } from "../namespaces/choose.ts";
import { refuseOverwrite } from "../ownership.ts";
import { withoutPublicPulls } from "../pull-policy.ts";
import { waitUntilServing } from "../readiness/wait.ts";
import { refuseDowngrade } from "../releases.ts";
import { holdForNewGuard, withRolloutGuard } from "../rollout-guard.ts";
import { withShards } from "../shards.ts";
import { waitForCopies } from "../standby/copies.ts";
import { noStandby } from "../standby/refuse.ts";
import { checkStart, planStandby } from "../standby/start.ts";
import { obstacleIn, withAdvice } from "../status/advice.ts";
import { backupFields, summarize, summaryText } from "../status/summary.ts";
import { timeoutOption } from "../terminal/options.ts";
import { adviseOnInterrupt, runStep } from "../terminal/progress.ts";
import { rememberValues, requireManifests, systemOf } from "./system-options.ts";
import type { CommandContext, OptionValues } from "./types.ts";

/**
 * Starts a system, either on the cluster of `--context` or on the embedded cluster, which is started if necessary. Then
 * shows its status.
 */
export async function up(call: CommandContext, [name = ""]: readonly string[]): Promise<void> {
  const { home, context, options, output } = call;
  const timeoutMs = timeoutOption(options.timeout, 300);
  const system = await systemOf(call, name, { isApplied: true });
  requireManifests(system, "up");
  const backupFlags = backupFlagsOf(system, options);
  const startedAt = performance.now();
  const isEmbedded = context === undefined;
  const title = isEmbedded ? "Cluster on this machine" : `Cluster of context ${context}`;
  const { client, daemon } = await runStep(title, async (report) => {
    const daemon = isEmbedded ? await ensureDaemon(home) : undefined;
    if (daemon) report(`${daemon.started ? "started" : "runs"} at ${daemon.url}`);
    return { daemon, client: await connect(call) };
  });
  using kube = client;
  const planned = await planDeployment(kube, system);
  const found = await findExactly(planned);
  await refuseOverwrite(found, isAccepted(acceptanceIn(options), "--overwrite-managed"));
  const start = await checkStart(call, found, backupFlags);
  const plain = { ...planned, neighbours: found.neighbours ?? [] };
  const sharded = await withShards(plain);
  const pullsImages = !isEmbedded && !(await isEmbeddedCluster(kube));
  const deployment = pullsImages ? withoutPublicPulls(sharded) : sharded;
  const mismatch = contextMismatch(kube, system, namespaceOf(deployment));
  if (mismatch) writeErr(`${mismatch}\n`);
  await refuseDowngrade(deployment);
  const agent = backupFlags === "off" ? undefined : await planAgent(call, deployment, backupFlags);
  const standby = await planStandby(call, start, agent);
  const objects = deployment.items.map(({ object }) => object);
  const warnings = [
    ...(daemon ? lowPorts(objects, await lowestPortOf(daemon)) : await inspectImages(deployment)),
    ...(await inspectCapacity(deployment)),
  ];
  if (warnings.length > 0) writeErr(`${findingsText(warnings)}\n`);
  if (agent) for (const note of await prepareFiles(agent)) writeErr(`${note}\n`);
  await rememberFolder(home, system);
  const members = standby ? await standby.membersOf(plain) : sharded;
  const applied = pullsImages ? withoutPublicPulls(await withRolloutGuard(members)) : members;
  await runStep(`Apply ${system.name}`, (report) =>
    applyAll(applied, report, async () => {
      await createMissing(deployment, call, report);
      await standby?.writeSettings(report);
      await holdForNewGuard(applied);
    }),
  );
  await rememberValues(call, system);
  if (backupFlags === "off") await runStep("Remove the backup agent; its backups stay", () => removeAgent(deployment));
  const inspect = () => summarize(members, call);
  const findObstacle = async () => obstacleIn(await inspect().catch(() => undefined));
  const serving = await runStep(standby ? "Wait until its members run" : "Wait until it serves", (report) =>
    waitUntilServing(members, inspect, { timeoutMs, report, isEmbedded, findObstacle }).catch(
      async (error: unknown) => {
        throw withAdvice(error, (await inspect().catch(() => undefined))?.advice);
      },
    ),
  );
  const isFollowing = agent && standby && (await startStandby(call, agent, timeoutMs));
  const backups = agent && !isFollowing ? await startBackups(call, agent, timeoutMs) : undefined;
  // Whether it is a standby shows only once the agent runs.
  const summary = standby ? await inspect() : { ...serving, ...backupFields(backups) };
  const seconds = ((performance.now() - startedAt) / 1000).toFixed(1);
  // Pods of manifests without settings are shown by namespace.
  const folderView = system.service ? encodeURIComponent(system.manifests) : `${summary.namespaces[0] ?? "default"}/`;
  const view = system.folder === undefined ? system.name : folderView;
  // The cluster's own dashboard shows each system in the namespace of its manifests.
  const dashboardUrl = deployment.move ? undefined : daemon?.dashboard;
  const dashboard = dashboardUrl === undefined ? "" : `\n\nWatch it\n  ${dashboardUrl.replace("#", `?view=${view}#`)}`;
  output.result(summary, () => `\n${summaryText(summary)}${dashboard}\n\nUp after ${seconds} s.`);
}

function backupFlagsOf(
  { name, backupAgent, hasStandby }: System,
  options: OptionValues,
): SetupFlags | "off" | undefined {
  const given = Object.keys(options).filter((option) => /^(backup|standby)/.test(option));
  if (given.length === 0) return undefined;
  if (given.some((option) => option.startsWith("standby"))) {
    if (!hasStandby) throw noStandby(name);
    if (options.standbyOf === undefined)
      throw usageError("The other --standby options need --standby-of URL. Nothing was changed.");
    if (options.backupTo === "off")
      throw usageError(
        "A standby is backed up once it is promoted, so it takes no --backup-to off. Nothing was changed.",
      );
  }
  if (!backupAgent) throw usageError(`${name} has no backup agent, so the --backup options don't apply.`);
  if (options.backupTo !== "off") return options as SetupFlags;
  if (given.length > 1) throw usageError("--backup-to off takes no other --backup option. Nothing was changed.");
  return "off";
}

/** Resolves with false if it has been promoted. */
async function startStandby(call: CommandContext, agent: AgentPlan, timeoutMs: number): Promise<boolean> {
  const isFollowing = await adviseOnInterrupt(
    "The standby goes on by itself. coracle status shows how far it is.",
    () =>
      runStep(`Follow ${standbyUrlOf(agent.settings)}`, async (report) => {
        await applyAgent(agent, report);
        return waitForCopies(agent, { timeoutMs, report });
      }),
  );
  if (isFollowing || call.options.standbyOf === undefined) return isFollowing;
  throw new CliError(`${agent.deployment.system.name} has data of its own, so it follows nothing. See coracle status.`);
}

/** This comes after the members serve, so that a new agent never meets members of an older release. */
const startBackups = (call: CommandContext, agent: AgentPlan, timeoutMs: number): Promise<BackupStatus> =>
  runStep(`Back up to ${urlOf(agent.settings)}`, async (report) => {
    await applyAgent(agent, report);
    const status = await waitForFirstBackup(agent, { timeoutMs, report });
    await recordEarlierRestore(agent, () => backupContextOf(call, agent.deployment, { log: report }), report);
    return status;
  });
