/** Verifies a running system. */
import {
  INTEGRITY_PATH,
  VERIFY_PATH,
  type Verification,
  type VerifyOptions,
  type VerifyTarget,
  verifyMembers,
} from "@coracle/base/integrity";
import { type KubeClient, nameOf } from "@coracle/kube";
import { type OfficialConfig, officialConfig } from "../connection/connect.ts";
import { type DataPod, dataPodsOf } from "../connection/data-pods.ts";
import { openMemberPort } from "../connection/member-port.ts";
import { isPodRemoved } from "../connection/removed-pods.ts";
import { podsOf, type SystemDeployment } from "../deployment/deployment.ts";
import type { ClusterRef } from "../hints.ts";
import { type SalvageCommands, salvageCommands } from "./lost-majority.ts";

export interface DeploymentVerification extends Verification {
  /** Only with `lostMajority`. */
  readonly salvage?: SalvageCommands;
}

/** Checks and compares the pods that the system has now. */
export async function verifyDeployment(
  deployment: SystemDeployment,
  clusterRef: ClusterRef,
  options: VerifyOptions,
): Promise<DeploymentVerification> {
  const config = await officialConfig(clusterRef);
  const pods = dataPodsOf(deployment.system.integrity, await podsOf(deployment));
  const targets = await Promise.all(pods.map((pod) => openTarget(deployment.kube, config, pod)));
  try {
    const result = await verifyMembers(targets, options);
    const salvage = result.lostMajority && salvageCommands(pods, clusterRef);
    return { ...result, ...(salvage && { salvage }) };
  } finally {
    for (const target of targets) target.close();
  }
}

async function openTarget(
  kube: KubeClient,
  config: OfficialConfig,
  pod: DataPod,
): Promise<VerifyTarget & { close(): void }> {
  const { ask, close } = await openMemberPort(config, pod, "scrubber");
  return {
    name: nameOf(pod.pod),
    report: () => ask("GET", INTEGRITY_PATH),
    requestCheck: () => ask("POST", VERIFY_PATH),
    isRemoved: () => isPodRemoved(kube, nameOf(pod.pod), pod.pod.metadata?.namespace ?? ""),
    close,
  };
}
