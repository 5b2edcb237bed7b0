/** Loads a system's `BackupModule`, and gives it access to the system's pods. */
import { pathToFileURL } from "node:url";
import type { BackupContext, BackupModule } from "@coracle/backup";
import { officialConfig } from "./connect.ts";
import { namespaceOf, type SystemDeployment } from "./deployment.ts";
import type { ClusterRef } from "./hints.ts";
import { forwardPorts, pipeInPod } from "./pod-streams.ts";
import type { System } from "./systems.ts";

export const backupModuleOf = async ({ backup }: System): Promise<BackupModule | undefined> =>
  backup === undefined ? undefined : ((await import(pathToFileURL(backup).href)) as BackupModule);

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
  const access = { kube: deployment.kube, namespace, pipe, forwardPort };
  return withLog({ ...access, ...(timeoutMs !== undefined && { timeoutMs }) }, log);
}

export function withLog(context: Omit<BackupContext, "log" | "say">, log: BackupContext["log"]): BackupContext {
  return { ...context, log, say: log }; // Former name
}

/** Says where a backup was taken. The embedded cluster goes by name, since its address may change with a restart. */
export async function originOf(clusterRef: ClusterRef, namespace: string): Promise<string> {
  if (clusterRef.context === undefined) return `namespace ${namespace} of the embedded cluster`;
  return `namespace ${namespace} of ${(await officialConfig(clusterRef)).getCurrentCluster()?.server}`;
}
