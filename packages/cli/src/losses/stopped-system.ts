import type { StatefulSet } from "kubernetes-types/apps/v1.js";
import { type DeployedObject, getCurrent, ofKind, type SystemDeployment } from "../deployment/deployment.ts";
import type { Manifest } from "../objects/manifests.ts";
import { ignoring } from "../objects/objects.ts";

/**
 * After `coracle down`, only volumes and Secrets are left. A pod that reads a volume is made from its StatefulSet, so
 * those that are missing exist while `run` runs. They have no replicas: a stopped chain must not begin to sign again.
 */
export async function withStatefulSets<T>(deployment: SystemDeployment, run: () => Promise<T>): Promise<T> {
  const { kube } = deployment;
  const created: DeployedObject[] = [];
  try {
    for (const item of ofKind(deployment, "ServiceAccount", "ConfigMap", "StatefulSet")) {
      if (await getCurrent(deployment, item).catch(ignoring("not-found"))) continue;
      await kube.create(item.resource, withoutPods(item.object), { namespace: item.namespace });
      created.push(item);
    }
    return await run();
  } finally {
    for (const { resource, object, namespace } of created)
      await kube.delete(resource, object.metadata.name, { namespace }).catch(ignoring("not-found"));
  }
}

function withoutPods(object: Manifest): Manifest {
  if (object.kind !== "StatefulSet") return object;
  // A retention policy could take the PVCs along when the set is deleted.
  const spec = { ...(object as StatefulSet).spec, replicas: 0, persistentVolumeClaimRetentionPolicy: undefined };
  return { ...object, spec } as Manifest;
}
