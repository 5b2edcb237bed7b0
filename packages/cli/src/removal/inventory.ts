/** Lists what a namespace holds, and tells a system's own objects from those of others. */
import { type KubeClient, nameOf, type Resource, resource, resources } from "@coracle/kube";
import type { Pod } from "kubernetes-types/core/v1.js";
import { type DeployedObject, itemName, objectsOf, type SystemDeployment } from "../deployment/deployment.ts";
import { podSpecOf } from "../doctor/pod-spec.ts";
import { isOfNeighbour } from "../installations/labels.ts";
import { isClaimOf, isClaimOfNumberedSet } from "../namespaces/installed.ts";
import type { Manifest } from "../objects/manifests.ts";
import { ignoring } from "../objects/objects.ts";

/** The kinds that run something or hold data. A namespace in which others have one of these is not deleted. */
const OCCUPYING: Readonly<Record<string, Resource>> = {
  StatefulSet: resources.statefulSets,
  Deployment: resources.deployments,
  ReplicaSet: resource("apps/v1", "replicasets"),
  DaemonSet: resource("apps/v1", "daemonsets"),
  CronJob: resource("batch/v1", "cronjobs"),
  Job: resource("batch/v1", "jobs"),
  Pod: resources.pods,
  PersistentVolumeClaim: resources.persistentVolumeClaims,
};
const STATE = { Secret: resources.secrets, ConfigMap: resources.configMaps, Lease: resources.leases };

export interface Inventory {
  readonly items: readonly DeployedObject[];
  /** False if the user may not list some kind. */
  readonly isComplete: boolean;
}

export async function inventoryOf(kube: KubeClient, namespace: string): Promise<Inventory> {
  const lists = await Promise.all(
    Object.entries<Resource>({ ...OCCUPYING, ...STATE }).map(async ([kind, type]) => {
      const list = await kube.list(type, { namespace }).catch(ignoring("forbidden"));
      return list?.items.map((object) => ({ object: { ...object, kind } as Manifest, resource: type, namespace }));
    }),
  );
  return { items: lists.flatMap((list) => list ?? []), isComplete: !lists.includes(undefined) };
}

export const isSame = (a: DeployedObject, b: DeployedObject): boolean =>
  a.namespace === b.namespace && itemName(a) === itemName(b);

export const isClaim = ({ object }: DeployedObject): boolean => object.kind === "PersistentVolumeClaim";

/** Whether it is a workload or a PVC in its own right, and not a part of another workload or of the system. */
export function isOccupant(deployment: SystemDeployment, { object }: DeployedObject): boolean {
  const { metadata, status } = object as Pod;
  const isPart = metadata?.ownerReferences?.some(
    ({ kind, name }) =>
      kind in OCCUPYING || objectsOf(deployment).some((own) => own.kind === kind && nameOf(own) === name),
  );
  // A release that was uninstalled may have left nothing but its keys.
  if (object.kind === "Secret") return deployment.system.bin !== undefined && isOfNeighbour(deployment.system, object);
  return object.kind in OCCUPYING && !isPart && status?.phase !== "Succeeded" && !metadata?.deletionTimestamp;
}

/** What is `listed`, the PVCs of the StatefulSets, and the pods that backups and restores have left. */
export function ownAmong(
  deployment: SystemDeployment,
  listed: readonly DeployedObject[],
  found: readonly DeployedObject[],
): DeployedObject[] {
  const { system, installation, isLabelled, items } = deployment;
  const isListed = (item: DeployedObject): boolean => listed.some((own) => isSame(own, item));
  const unlisted = found.filter((item) => !isListed(item)).map(({ object }) => object);
  return found.filter((item) => {
    const { object, namespace } = item;
    if (isListed(item)) return true;
    if (system.bin !== undefined && isOfNeighbour(system, object)) return false;
    const app = (object as Pod).metadata?.labels?.app;
    if (["Pod", "Job"].includes(object.kind))
      return [`${installation}-backup`, `${installation}-restore`].includes(app ?? "");
    // Somebody else's StatefulSet may have taken the name of one that was uninstalled.
    if (!isClaim(item) || isClaimOf(unlisted, nameOf(object))) return false;
    const own = items.filter((each) => each.namespace === namespace).map((each) => each.object);
    if (system.installation !== undefined && !`${app}-`.startsWith(`${installation}-`)) return false;
    return isClaimOf(own, nameOf(object)) || ((isLabelled || system.shards) && isClaimOfNumberedSet(own, object));
  });
}

/** The Secrets, ConfigMaps and PVCs that the pods of a workload use, as `kind/name`. */
export function usedBy({ object }: Pick<DeployedObject, "object">): string[] {
  const { volumes = [], containers = [], initContainers = [] } = podSpecOf(object) ?? {};
  const named = (kind: string, name: string | undefined): string[] => (name ? [`${kind}/${name}`] : []);
  const sources = [
    ...volumes.flatMap(({ secret, configMap, projected }) => [
      { secret: { name: secret?.secretName }, configMap },
      ...(projected?.sources ?? []),
    ]),
    ...[...containers, ...initContainers].flatMap(({ env = [], envFrom = [] }) => [
      ...env.map(({ valueFrom }) => ({ secret: valueFrom?.secretKeyRef, configMap: valueFrom?.configMapKeyRef })),
      ...envFrom.map(({ secretRef, configMapRef }) => ({ secret: secretRef, configMap: configMapRef })),
    ]),
  ];
  return [
    ...sources.flatMap(({ secret, configMap }) => [
      ...named("secret", secret?.name),
      ...named("configmap", configMap?.name),
    ]),
    ...volumes.flatMap(({ persistentVolumeClaim: claim }) => named("persistentvolumeclaim", claim?.claimName)),
  ];
}
