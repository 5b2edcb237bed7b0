/** Loads a system's `BackupModule`, and gives it access to the system's pods. */

import { resolve } from "node:path";
import type { BackupContext, BackupModule, BackupResult } from "@coracle/backup";
import { replaceFile } from "@coracle/base/files";
import { importFromSystem } from "../build-on-demand.ts";
import { officialConfig } from "../connection/connect.ts";
import { forwardPorts, pipeInPod } from "../connection/pod-streams.ts";
import type { ClusterRef } from "../hints.ts";
import { importUserModule } from "../supervision/supervised.ts";
import { installationAccess, namespaceOf, type SystemDeployment } from "./deployment.ts";
import type { System } from "./systems.ts";

export async function backupModuleOf({ name, backup, folder }: System): Promise<BackupModule | undefined> {
  if (backup === undefined) return undefined;
  return folder === undefined ? importFromSystem(name, backup) : importUserModule(backup);
}

export async function backupContextOf(
  clusterRef: ClusterRef,
  deployment: SystemDeployment,
  { log = () => {}, timeoutMs }: Partial<Pick<BackupContext, "log" | "timeoutMs">> = {},
): Promise<BackupContext> {
  const config = await officialConfig(clusterRef);
  const namespace = namespaceOf(deployment);
  const pipe: BackupContext["pipe"] = async ({ name: pod, container }, command, streams) => {
    const ended = await pipeInPod(config, { namespace, pod, container, command, ...streams });
    return { code: ended.code, stderr: ended.output, said: ended.output }; // Former name
  };
  const forwardPort = async (pod: string, port: number) => {
    const forwards = await forwardPorts(config, namespace, [pod], port);
    return { ...forwards.reach(pod, port), stop: () => forwards.stop() };
  };
  const access = { kube: deployment.kube, namespace, pipe, forwardPort, ...installationAccess(deployment) };
  return withLog({ ...access, ...(timeoutMs !== undefined && { timeoutMs }) }, log);
}

export function withLog(context: Omit<BackupContext, "log" | "say">, log: BackupContext["log"]): BackupContext {
  return { ...context, log, say: log }; // Former name
}

/** Says where a backup was taken. The embedded cluster goes by name, since its address may change with a restart. */
export async function originOf(clusterRef: ClusterRef, { installation }: System, namespace: string): Promise<string> {
  const place = `${installation === undefined ? "" : `installation ${installation} in `}namespace ${namespace}`;
  if (clusterRef.context === undefined) return `${place} of the embedded cluster`;
  return `${place} of ${(await officialConfig(clusterRef)).getCurrentCluster()?.server}`;
}

/**
 * @format backups: `coracle-origin`, in a folder of `coracle backup`
 * Records the backup's cluster and namespace, because all installations save their backups in the same folder.
 * @since 0.1.0: the file, which older releases ignore.
 * @since 0.2.0: for a named installation, the file also contains that name.
 */
export const ORIGIN_FILE = "coracle-origin";

export async function recordOrigin(parent: string, saved: BackupResult, origin: string): Promise<void> {
  if ("folder" in saved && typeof saved.folder === "string")
    await replaceFile(resolve(parent, saved.folder, ORIGIN_FILE), `${origin}\n`);
}

/** Undefined for the installation that is named after its system. */
export const installationIn = (origin: string): string | undefined => /^installation (\S+)/.exec(origin)?.[1];
