/** Sorts the pods of a cluster into systems. Pods that belong to no system are grouped by namespace. */

import { basename } from "node:path";
import { selects } from "@coracle/drill";
import type { KubeClient } from "@coracle/kube";
import type { StatefulSet } from "kubernetes-types/apps/v1.js";
import type { Pod } from "kubernetes-types/core/v1.js";
import type { LabelSelector } from "kubernetes-types/meta/v1.js";
import { byName, namespaceOf, ofKind, planDeployment, type SystemDeployment } from "../deployment/deployment.ts";
import { installationsIn, openInstallation } from "../deployment/find-deployment.ts";
import { knownFolders } from "../deployment/known-folders.ts";
import { findSystem, systemNames } from "../deployment/systems.ts";
import { CliError } from "../errors.ts";
import type { Home } from "../home.ts";
import { titleOf } from "../installations/labels.ts";

export interface Workload {
  readonly namespace: string;
  readonly name: string;
  readonly selector: LabelSelector;
}

export interface Group {
  readonly id: string;
  readonly title: string;
  /** Undefined for the other pods of a namespace. */
  readonly deployment?: SystemDeployment;
  readonly workloads: readonly Workload[];
  /** The flags with which commands reach an installation of a chart. */
  readonly scope?: { readonly namespace: string; readonly release: string };
}

/** All systems that this cluster could run. */
export async function systemGroups(kube: KubeClient): Promise<readonly Group[]> {
  const groups = await Promise.all((await systemNames()).map((name) => groupOf(kube, name)));
  return groups.filter((group) => group !== undefined);
}

/**
 * One group per folder of manifests that the user has applied, with the path as its id. Folders without `service`
 * settings in a package.json are left out, so their pods are grouped by namespace.
 */
export async function folderGroups(kube: KubeClient, home: Home): Promise<readonly Group[]> {
  const groups = await Promise.all((await knownFolders(home)).map((folder) => groupOf(kube, folder)));
  return groups.flatMap((group) => (group?.deployment?.system.service ? group : []));
}

/** The `builtIn` groups, and one for each installation of a chart, which replaces a built-in one that has its pods. */
export async function withChartGroups(builtIn: readonly Group[]): Promise<readonly Group[]> {
  const groups = builtIn.map(async (plain) => {
    const planned = plain.deployment as SystemDeployment;
    const found = await installationsIn(planned, "*");
    const opened = found
      .filter(({ isUp, isLabelled }) => isUp && isLabelled)
      .map((each) => openInstallation(planned, each, found));
    const charts = (await Promise.all(opened)).map((deployment): Group => {
      const [namespace, release] = [namespaceOf(deployment), deployment.installation];
      const group = { ...plain, deployment, workloads: workloadsOf(deployment) };
      if (release === plain.id && namespace === namespaceOf(planned)) return group;
      const title = `${titleOf(deployment.system)} in ${namespace}`;
      return { ...group, id: `${plain.id}/${namespace}/${release}`, title, scope: { namespace, release } };
    });
    return charts.some(({ id }) => id === plain.id) ? charts : [plain, ...charts];
  });
  return (await Promise.all(groups)).flat();
}

const workloadsOf = (deployment: SystemDeployment): Workload[] =>
  ofKind(deployment, "StatefulSet", "Deployment", "DaemonSet").map(({ object, namespace }) => ({
    namespace,
    name: object.metadata.name,
    selector: (object as StatefulSet).spec?.selector ?? {},
  }));

async function groupOf(kube: KubeClient, name: string): Promise<Group | undefined> {
  try {
    const deployment = await planDeployment(kube, await findSystem(name));
    return { id: name, title: basename(name), deployment, workloads: workloadsOf(deployment) };
  } catch (error) {
    // The cluster does not have a kind that the system needs, or the files of a folder are wrong.
    if (error instanceof CliError) return undefined;
    throw error;
  }
}

/** The group of the pods in a namespace that belong to no system. No other id ends with a slash. */
const othersIn = (namespace: string): Group => ({
  id: `${namespace}/`,
  title: `other pods in ${namespace}`,
  workloads: [],
});

export interface GroupPods {
  readonly group: Group;
  readonly pods: readonly Pod[];
}

/** The groups that have pods, by id, systems first. Succeeded pods are left out. */
export function podsByGroup(pods: readonly Pod[], systems: readonly Group[]): ReadonlyMap<string, GroupPods> {
  const found = new Map<string, { readonly group: Group; readonly pods: Pod[] }>();
  for (const group of systems) found.set(group.id, { group, pods: [] });
  for (const pod of pods.filter(({ status }) => status?.phase !== "Succeeded").sort(byName)) {
    const group = systems.find((each) => hasPod(each, pod)) ?? othersIn(pod.metadata?.namespace ?? "");
    const members = found.get(group.id) ?? { group, pods: [] };
    members.pods.push(pod);
    found.set(group.id, members);
  }
  return new Map([...found].filter(([, members]) => members.pods.length > 0));
}

/** How many pods the group should have. Those that were deleted and do not exist again yet count too. */
export function wantedPods({ group, pods }: GroupPods, sets: readonly StatefulSet[]): number {
  const isOf = (pod: Pod, set: StatefulSet) =>
    pod.metadata?.ownerReferences?.some(({ uid }) => uid === set.metadata?.uid) ?? false;
  const missing = sets
    .filter(({ metadata }) =>
      group.workloads.some(({ namespace, name }) => namespace === metadata?.namespace && name === metadata.name),
    )
    .map((set) => Math.max(0, (set.spec?.replicas ?? 1) - pods.filter((pod) => isOf(pod, set)).length));
  return missing.reduce((sum, count) => sum + count, pods.length);
}

const hasPod = ({ workloads }: Group, pod: Pod): boolean =>
  workloads.some(({ namespace, selector }) => namespace === pod.metadata?.namespace && selects(selector, pod));
