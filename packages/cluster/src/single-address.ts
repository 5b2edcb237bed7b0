/** Prepares a cluster's start where 127.0.0.1 is the only loopback address, so its addresses are mapped to ports. */
import { existsSync } from "node:fs";
import { mkdir, rm } from "node:fs/promises";
import { join } from "node:path";
import { ClusterError } from "./errors.ts";
import { endPodsIn } from "./kubelet/pod/leftover-pods.ts";
import type { PortMapLocation } from "./machinery/address-plan.ts";
import { portsFolder } from "./network/ports/port-map.ts";
import type { ResolvedOptions } from "./options.ts";

/**
 * The port map identifies processes by their pids, which mean something else in each namespace.
 * @throws ClusterError `bad-option`
 */
export function refuseNamespaces(isolation: ResolvedOptions["isolation"]): void {
  if (isolation !== "namespaces") return;
  throw new ClusterError(
    "bad-option",
    "isolation `namespaces` needs all of 127.0.0.0/8, and this cluster has only 127.0.0.1. Choose `plain` or `auto`.",
  );
}

/**
 * Creates the folder of the port map, or removes it if the cluster has real addresses. If the last run used the other
 * mode, its surviving pods would be unreachable. So they are ended, and the kubelet starts them again.
 */
export async function preparePortMap(
  clusterDir: string,
  net: number,
  isSingleAddress: boolean,
): Promise<PortMapLocation | undefined> {
  const dir = portsFolder(clusterDir);
  if (existsSync(dir) !== isSingleAddress) {
    const pods = join(clusterDir, "pods");
    if (existsSync(pods)) await endPodsIn(pods);
    await (isSingleAddress ? mkdir(dir, { recursive: true }) : rm(dir, { recursive: true }));
  }
  return isSingleAddress ? { dir, net } : undefined;
}
