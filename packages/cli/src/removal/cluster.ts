/** Deletes the embedded cluster, for `coracle cluster delete` and the stand-ins of kind, minikube and gcloud. */
import { existsSync } from "node:fs";
import { rm, rmdir } from "node:fs/promises";
import { join } from "node:path";
import type { BackupContext, Loss } from "@coracle/backup";
import { renameDurably } from "@coracle/base/files";
import { quoted } from "@coracle/base/quote";
import { ensureDaemon, stopDaemon } from "../cluster/daemon-control.ts";
import { runningDaemon } from "../cluster/daemon-record.ts";
import { connectEmbedded } from "../connection/connect.ts";
import { backupContextOf } from "../deployment/backup-context.ts";
import { planDeployment, type SystemDeployment } from "../deployment/deployment.ts";
import { installationsIn, openInstallation } from "../deployment/find-deployment.ts";
import { findSystem, systemNames } from "../deployment/systems.ts";
import { CliError } from "../errors.ts";
import { coracleCommand } from "../hints.ts";
import type { Home } from "../home.ts";
import { titleOf } from "../installations/labels.ts";
import { findLosses } from "../losses/find.ts";
import { type KeepOptions, type Kept, keepCopies } from "../losses/keep.ts";
import { createKeptFolder } from "../losses/kept-folder.ts";

/** The user's settings stay. Resolves with the copies that were kept. */
export async function deleteCluster(home: Home, { skipsBackup, deletesKeys }: KeepOptions = {}): Promise<Kept[]> {
  const exists = existsSync(home.clusterDir);
  const keys = exists && skipsBackup && !deletesKeys ? await keepAllKeys(home) : [];
  await stopDaemon(home);
  const kept = exists && !skipsBackup ? [await setAside(home)] : keys;
  for (const path of [home.clusterDir, home.kubeconfig, home.contextsFile, home.daemonLog, home.daemonFile])
    await rm(path, { recursive: true, force: true });
  return kept;
}

/** A rename keeps every key and all data, needs neither time nor space, and works for a cluster that no longer starts. */
async function setAside(home: Home): Promise<Kept> {
  const folder = await createKeptFolder(home, "cluster");
  const copy = join(folder, "cluster");
  await renameDurably(home.clusterDir, copy).catch(async (cause: Error) => {
    await rmdir(folder);
    const advice = `To delete it without a copy: ${coracleCommand(home)} cluster delete --no-backup`;
    throw new CliError(`The cluster is stopped, but could not be set aside: ${cause.message}\n${advice}`, { cause });
  });
  const text = [
    `A copy with all data and keys is kept in ${folder}. Delete that folder to free the space.`,
    `To undo, while there is no other cluster: mv ${quoted(copy)} ${quoted(home.dir)} && ${coracleCommand(home)} cluster start`,
  ].join("\n");
  return { kind: "cluster", folder, text };
}

/** Keys are read through pods, so a stopped cluster runs for that time. */
async function keepAllKeys(home: Home): Promise<Kept[]> {
  const { started } = await ensureDaemon(home).catch((cause: Error) => {
    const advice = "Nothing was deleted, because its keys can't be saved. Leave out --no-backup, or add --delete-keys";
    throw new CliError(`${cause.message}\n${advice}`, { cause });
  });
  try {
    return await forEachInstallation(home, (deployment, context, losses) =>
      keepCopies({ home, context: undefined }, deployment, context, losses, { skipsBackup: true }),
    );
  } finally {
    if (started) await stopDaemon(home);
  }
}

/** What the built-in systems would lose. None if the cluster is stopped, since nobody can be asked. */
export async function clusterLosses(home: Home): Promise<Loss[]> {
  if (!(await runningDaemon(home))) return [];
  return forEachInstallation(home, async ({ system }, { namespace }, losses) =>
    losses.map((loss) => ({ ...loss, text: `${titleOf(system)} in namespace ${namespace}: ${loss.text}` })),
  );
}

/** Visits the installations of the built-in systems, also those that are down. */
async function forEachInstallation<T>(
  home: Home,
  visit: (deployment: SystemDeployment, context: BackupContext, losses: readonly Loss[]) => Promise<readonly T[]>,
): Promise<T[]> {
  using kube = await connectEmbedded(home);
  const results: T[] = [];
  for (const name of await systemNames()) {
    const planned = await planDeployment(kube, await findSystem(name));
    const found = await installationsIn(planned, "*");
    for (const each of found) {
      const deployment = await openInstallation(planned, each, found, { keepsPlanned: true });
      const context = await backupContextOf({ home, context: undefined }, deployment);
      results.push(...(await visit(deployment, context, await findLosses(deployment, context, { kind: "delete" }))));
    }
  }
  return results;
}
