/** What `backup`, `backups` and `restore` share. */

import { writeErr } from "@coracle/base/terminal";
import { isKubeError } from "@coracle/kube";
import type { RunStep } from "../backups/restore-plan.ts";
import { backupContextOf } from "../deployment/backup-context.ts";
import { getCurrent, namespaceOf, ofKind, type SystemDeployment } from "../deployment/deployment.ts";
import { findSystem, type System } from "../deployment/systems.ts";
import { CliError } from "../errors.ts";
import { type ClusterRef, coracleCommand, targetFlags } from "../hints.ts";
import { titleOf } from "../installations/labels.ts";
import { timeoutOption } from "../terminal/options.ts";
import { runStep } from "../terminal/progress.ts";
import type { CommandContext } from "./types.ts";

export async function findSystemWithBackups(name: string): Promise<System> {
  const system = await findSystem(name);
  if (system.backup || system.restore) return system;
  throw new CliError(`${name} has no backups (coracle.backup or coracle.restore in its package.json).`);
}

/** Its pods may be down, but a built-in system's StatefulSets must exist. */
export async function requireInstalled(clusterRef: ClusterRef, deployment: SystemDeployment): Promise<void> {
  const { name, bin } = deployment.system;
  if (bin === undefined) return;
  for (const item of ofKind(deployment, "StatefulSet")) {
    const isAbsent = await getCurrent(deployment, item).then(
      () => false,
      (error) => isKubeError(error, "not-found"),
    );
    if (!isAbsent) return;
  }
  const command = deployment.isLabelled
    ? "helm upgrade --install"
    : `${coracleCommand(clusterRef.home)} up ${name}${targetFlags(clusterRef)}`;
  throw new CliError(
    `${titleOf(deployment.system)} is not up in namespace ${namespaceOf(deployment)}. Nothing was changed. Bring it up first: ${command}`,
  );
}

export function stepsOf(call: CommandContext, deployment: SystemDeployment): RunStep {
  const timeoutMs = timeoutOption(call.options.timeout, 600);
  return (title, run) => {
    const runWith = async (log: (line: string) => void) =>
      run(await backupContextOf(call, deployment, { log, timeoutMs }));
    return title === undefined ? runWith((line) => writeErr(`${line}\n`)) : runStep(title, runWith);
  };
}
