/** Lists what a namespace holds, and tells a system's own objects from those of others. */
import { type KubeClient, nameOf, type Resource, resource, resources } from "@coracle/kube";
import type { Pod } from "kubernetes-types/core/v1.js";
import type { Role } from "kubernetes-types/rbac/v1.js";
import { type DeployedObject, itemName, objectsOf, ofKind, type SystemDeployment } from "../deployment.ts";
import { podSpecOf } from "../doctor/pod-spec.ts";
import type { Manifest } from "../manifests.ts";
import { isClaimOf } from "../namespaces/installed.ts";
import { ignoring } from "../objects.ts";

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
  return object.kind in OCCUPYING && !isPart && status?.phase !== "Succeeded" && !metadata?.deletionTimestamp;
}

/** What the manifests name, the PVCs of their StatefulSets, and the pods that backups and restores have left. */
export function isOwn(deployment: SystemDeployment, item: DeployedObject): boolean {
  const { system, items } = deployment;
  const { object, namespace } = item;
  if (items.some((own) => isSame(own, item))) return true;
  if (isClaim(item))
    return isClaimOf(
      items.filter((own) => own.namespace === namespace).map((own) => own.object),
      nameOf(object),
    );
  const app = (object as Pod).metadata?.labels?.app;
  return ["Pod", "Job"].includes(object.kind) && ["backup", "restore"].some((task) => app === `${system.name}-${task}`);
}

/** The Leases that its Roles name, and the Secrets and ConfigMaps that its pods use, as `kind/name`. */
export function stateOf(deployment: SystemDeployment): string[] {
  const rules = ofKind(deployment, "Role").flatMap(({ object }) => (object as Role).rules ?? []);
  const leases = rules.flatMap((rule) => (rule.resources?.includes("leases") ? (rule.resourceNames ?? []) : []));
  return [...leases.map((name) => `lease/${name}`), ...deployment.items.flatMap(usedBy)];
}

/** The Secrets, ConfigMaps and PVCs that the pods of a workload use, as `kind/name`. */
export function usedBy({ object }: DeployedObject): string[] {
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
