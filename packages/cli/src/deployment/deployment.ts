/**
 * A system's Kubernetes objects on one cluster, in the order in which they are applied, each with its API resource.
 * "Deployment" here means this whole set, not Kubernetes' kind.
 */

import { nameOf, type Resource, resources } from "@coracle/kube";
import type { StatefulSet } from "kubernetes-types/apps/v1.js";
import type { Pod, Volume } from "kubernetes-types/core/v1.js";
import type { Role } from "kubernetes-types/rbac/v1.js";
import type { ClusterRef } from "../hints.ts";
import { isOfNeighbour } from "../installations/labels.ts";
import type { FoundInstallation } from "../installations/list.ts";
import { secretReader } from "../installations/secrets.ts";
import { chooseMove, type ScopedClient } from "../namespaces/choose.ts";
import { type Move, moveManifest } from "../namespaces/move.ts";
import { definedResource } from "../objects/definitions.ts";
import type { Manifest } from "../objects/manifests.ts";
import { selectorText } from "../objects/objects.ts";
import { inApplyOrder } from "../objects/order.ts";
import { resourceFinder } from "../objects/resources.ts";
import { needsCluster, withObjects } from "../sources/source.ts";
import type { System } from "./systems.ts";

export interface DeployedObject {
  readonly object: Manifest;
  readonly resource: Resource;
  /** Empty for cluster-scoped resources. */
  readonly namespace: string;
}

export interface SystemDeployment {
  readonly system: System;
  readonly kube: ScopedClient;
  /** In the order in which they are applied. */
  readonly items: readonly DeployedObject[];
  /** The namespaces that contain its objects. */
  readonly namespaces: readonly string[];
  /** Set if it is not in the namespace of its manifests. */
  readonly move?: Move | undefined;
  /** The installation's name, which by default is the system's. */
  readonly installation: string;
  /** Whether a chart has made it, and labelled its objects. */
  readonly isLabelled?: boolean;
  /** The system's other installations in its namespace. */
  readonly neighbours?: readonly FoundInstallation[];
  readonly secretMounts?: ReadonlyMap<string, Volume>;
}

/**
 * Reads the manifests, adds `others`, and moves them all to the namespace that the user means. Finds the resource of
 * every object before anything is written, so that a misspelt kind changes nothing.
 */
export async function planDeployment(
  kube: ScopedClient,
  given: System,
  others: readonly Manifest[] = [],
  namespace = kube.flagNamespace ?? given.namespace,
): Promise<SystemDeployment> {
  const find = resourceFinder(kube);
  const system = await withObjects(kube, given);
  const move = needsCluster(system) ? undefined : await chooseMove(kube, system, system.objects, namespace);
  const objects = inApplyOrder([...system.objects, ...others]);
  const planned = objects.map(async (object) => {
    const resource = definedResource(objects, object) ?? (await find(object));
    const placed = move ? moveManifest(object, move, resource.namespaced) : object;
    return placed ? item(placed, resource, namespace ?? move?.to ?? kube.namespace) : [];
  });
  const items = (await Promise.all(planned)).flat();
  const namespaces = [...new Set(items.map((each) => each.namespace))].filter(Boolean);
  return { system, kube, items, move, namespaces, installation: system.name };
}

/** The namespace of its members. */
export const namespaceOf = (deployment: SystemDeployment): string =>
  ofKind(deployment, "StatefulSet")[0]?.namespace ?? deployment.namespaces[0] ?? deployment.kube.namespace;

/** The `--release` that later commands need, whatever else is installed or deleted until then. */
export const releaseOf = ({ system, installation, neighbours = [] }: SystemDeployment): string | undefined =>
  neighbours.length > 0 ? installation : system.installation;

/** Names the namespace and the installation that a built-in system was found in. */
export const refOf = (clusterRef: ClusterRef, deployment: SystemDeployment): ClusterRef =>
  deployment.system.folder === undefined
    ? { ...clusterRef, namespace: namespaceOf(deployment), release: releaseOf(deployment) }
    : clusterRef;

/** What the modules of a built-in system need to know about the installation. */
export const installationAccess = (deployment: SystemDeployment) =>
  deployment.system.bin !== undefined && {
    installation: deployment.installation,
    readSecret: secretReader(deployment.kube, namespaceOf(deployment), deployment.secretMounts),
  };

/** The Leases that its Roles name. */
export const leasesOf = (deployment: SystemDeployment): string[] =>
  ofKind(deployment, "Role")
    .flatMap(({ object }) => (object as Role).rules ?? [])
    .flatMap((rule) => (rule.resources?.includes("leases") ? (rule.resourceNames ?? []) : []));

export const objectsOf = ({ items }: SystemDeployment): Manifest[] => items.map(({ object }) => object);

function item(object: Manifest, resource: Resource, defaultNamespace: string): DeployedObject {
  return { object, resource, namespace: resource.namespaced ? (object.metadata.namespace ?? defaultNamespace) : "" };
}

export const itemName = ({ object }: DeployedObject): string => `${object.kind.toLowerCase()}/${object.metadata.name}`;

export const ofKind = (deployment: SystemDeployment, ...kindNames: readonly string[]): DeployedObject[] =>
  deployment.items.filter(({ object }) => kindNames.includes(object.kind));

/** The object as the cluster has it now. */
export const getCurrent = <T>(
  { kube }: SystemDeployment,
  { object, resource, namespace }: DeployedObject,
): Promise<T> => kube.get(resource, object.metadata.name, { namespace }) as Promise<T>;

/** The pods that the deployment names or that its workloads select, sorted by name. */
export async function podsOf(deployment: SystemDeployment): Promise<Pod[]> {
  const workloads = ofKind(deployment, "StatefulSet", "Deployment", "DaemonSet");
  const selections = [
    ...workloads.map(({ object, namespace }) => ({
      namespace,
      labelSelector: selectorText((object as StatefulSet).spec?.selector),
    })),
    ...ofKind(deployment, "Pod").map(({ object, namespace }) => ({
      namespace,
      fieldSelector: `metadata.name=${object.metadata.name}`,
    })),
  ];
  const lists = await Promise.all(selections.map((selection) => deployment.kube.list(resources.pods, selection)));
  // The selector of a first shard also selects the pods of the others.
  const pods = new Map(
    lists.flatMap(({ items }) => items.map((pod) => [`${pod.metadata?.namespace}/${nameOf(pod)}`, pod] as const)),
  );
  const { system } = deployment;
  return [...pods.values()].filter((pod) => system.bin === undefined || !isOfNeighbour(system, pod)).sort(byName);
}

export const byName = (a: Pod, b: Pod): number =>
  (a.metadata?.name ?? "").localeCompare(b.metadata?.name ?? "", "en", { numeric: true });
