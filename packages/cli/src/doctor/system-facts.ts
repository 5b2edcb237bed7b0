/** Finds out why the pods of a system are not ready or, if it has none, whether the server would accept them. */

import { isKubeError, isPodReady, resources } from "@coracle/kube";
import type { StatefulSet } from "kubernetes-types/apps/v1.js";
import type { Pod } from "kubernetes-types/core/v1.js";
import { type DeployedObject, itemName, ofKind, podsOf, type SystemDeployment } from "../deployment/deployment.ts";
import { ignoring } from "../objects/objects.ts";
import { podFatalReason } from "../readiness/readiness.ts";
import { inspectData } from "./data-facts.ts";
import type { SystemFacts } from "./types.ts";

export async function inspectSystem(deployment: SystemDeployment): Promise<SystemFacts> {
  const { system, items } = deployment;
  const pods = (await podsOf(deployment).catch(ignoring("forbidden"))) ?? [];
  const isUp = pods.length > 0;
  // Skip the dry run if pods are running: they already use the quota, so there may be no room for others like them.
  const tried = isUp
    ? []
    : await Promise.all(ofKind(deployment, "StatefulSet", "Deployment").map((item) => dryRunPod(deployment, item)));
  const data = isUp && { data: await inspectData(deployment) };
  return { ...data, name: system.name, items, isUp, unready: pods.flatMap(unreadyReason), refusals: tried.flat() };
}

function unreadyReason(pod: Pod): readonly string[] {
  if (isPodReady(pod) || pod.status?.phase === "Succeeded") return [];
  const unmet = pod.status?.conditions?.find(({ status, message }) => status !== "True" && message);
  const reason = podFatalReason(pod) ?? unmet?.message ?? `its phase is ${pod.status?.phase ?? "unknown"}`;
  return [`pod ${pod.metadata?.namespace}/${pod.metadata?.name} is not ready: ${reason}`];
}

/**
 * Creates one pod as a dry run. Admission (Pod Security, quotas, limits, policies) checks it like the real one, but
 * nothing is stored.
 */
async function dryRunPod({ kube }: SystemDeployment, item: DeployedObject): Promise<SystemFacts["refusals"]> {
  const { spec } = item.object as StatefulSet;
  const { serviceAccountName: _, serviceAccount: __, ...pod } = spec?.template.spec ?? { containers: [] };
  const claims = (spec?.volumeClaimTemplates ?? []).map(({ metadata }) => ({
    name: metadata?.name ?? "",
    emptyDir: {},
  }));
  const object: Pod = {
    apiVersion: "v1",
    kind: "Pod",
    metadata: { generateName: "coracle-doctor-", labels: { ...spec?.template.metadata?.labels } },
    spec: { ...pod, volumes: [...(pod.volumes ?? []), ...claims] },
  };
  const { namespace } = item;
  try {
    await kube.create(resources.pods, object, { namespace, dryRun: true });
    return [];
  } catch (error) {
    if (!isKubeError(error)) throw error;
    // Ignore a missing namespace or service account: both are created with the system. Missing permissions are reported
    // separately.
    if (error.code === "not-found" || /cannot create resource|looking up service account/.test(error.message))
      return [];
    const message = error.message.replace(/^.*is forbidden: /, "");
    return [{ workload: itemName(item), namespace, message }];
  }
}
