/** Formats a system's shards for `coracle status`, and keeps `coracle up` from scaling shards away. */

import { ifFound, resources } from "@coracle/kube";
import { laterStatefulSets, readShards, type ShardsReport, statefulSetOfShard } from "@coracle/kube/shards";
import type { StatefulSet } from "kubernetes-types/apps/v1.js";
import type { ConfigMap, Pod } from "kubernetes-types/core/v1.js";
import { type DeployedObject, ofKind, type SystemDeployment } from "./deployment/deployment.ts";
import type { Manifest } from "./objects/manifests.ts";
import { table } from "./terminal/format-table.ts";

/** Undefined if there are no shards, and nothing is wrong with the settings for them. */
export async function shardsOf(
  { kube, system }: SystemDeployment,
  pods: readonly Pod[],
): Promise<ShardsReport | undefined> {
  const report = system.shards && (await readShards(kube, system.shards, pods));
  if (!report || (report.layout === null && report.problems.length === 0)) return undefined;
  return report;
}

export function shardLines(report: ShardsReport): string[] {
  const { layout, shards, problems } = report;
  const rows = shards.map(({ shard, primary, readyMembers, slots, keys }) =>
    [shard, primary ?? "none", `${readyMembers}/${layout?.membersPerShard}`, slots, keys].map(String),
  );
  return [
    `Shards: ${shardsState(report)}`,
    ...(rows.length > 0 ? [table([["SHARD", "PRIMARY", "READY", "SLOTS", "KEYS"], ...rows])] : []),
    ...problems.map((problem) => `  ${problem}`),
  ];
}

export function shardsState(report: ShardsReport): string {
  const { layout, isBalanced, minReplicas, slotsLeft, slotsUnavailable, shards } = report;
  if (!layout) return "none yet";
  if (slotsUnavailable > 0) return `${layout.shards} wanted, ${slotsUnavailable} slots unavailable`;
  if (slotsLeft > 0) return `${layout.shards} wanted, ${slotsLeft} slots to move`;
  // Helm and the guards keep the surplus pods until the Lease has the lower number.
  if (!isBalanced || minReplicas > layout.shards * layout.membersPerShard) return `${layout.shards} wanted, settling`;
  const hasSpare = shards.some(({ shard, readyMembers }) => shard >= layout.shards && readyMembers > 0);
  return `${layout.shards}, balanced${hasSpare ? "; the pods of the others can be scaled away" : ""}`;
}

/** Only if every shard has spoken can slots be without an owner. */
export const areSlotsLost = ({ problems }: Pick<ShardsReport, "problems">): boolean =>
  problems.some((text) => text.startsWith("No shard has said that it owns")) &&
  !problems.some((text) => text.includes("has no primary that can be reached"));

/** The shards on another store's disks that keep lost slots from finding a new owner. */
export const blockingShardsOf = (report: Pick<ShardsReport, "problems" | "shards">): number[] =>
  report.shards.flatMap(({ shard, isForeign }) => (isForeign && (shard === 0 || areSlotsLost(report)) ? shard : []));

/**
 * Gives the manifests the replicas or StatefulSets that the shards need. Otherwise applying them again would scale
 * shards away, or not upgrade them. The Lease tells the number, because it is still there after `coracle down`.
 * `newSettings` are about to be written into the ConfigMap.
 */
export async function withShards(
  deployment: SystemDeployment,
  newSettings: Readonly<Record<string, string>> = {},
): Promise<SystemDeployment> {
  const { kube, system } = deployment;
  const [set] = ofKind(deployment, "StatefulSet");
  if (!system.shards || !set) return deployment;
  const { lease, configMap, defaultMembersPerShard } = system.shards;
  const options = { namespace: set.namespace };
  const annotations = (await kube.get(resources.leases, lease, options).catch(ifFound))?.metadata?.annotations ?? {};
  const planned = ofKind(deployment, "ConfigMap").find(({ object }) => object.metadata.name === configMap)?.object;
  const running = await kube.get(resources.configMaps, configMap, options).catch(ifFound);
  const settings = { ...running?.data, ...(planned as ConfigMap | undefined)?.data, ...newSettings };
  const members = annotations["coracle.dev/members-per-shard"] ?? settings.MEMBERS_PER_SHARD ?? defaultMembersPerShard;
  // A recreated Lease lacks `min-replicas` until all shards have reported. Keep the current replicas until then.
  const currentReplicas = async () =>
    (await kube.get(resources.statefulSets, set.object.metadata.name, options).catch(ifFound))?.spec?.replicas;
  const isSharded = annotations["coracle.dev/shards"] !== undefined;
  const minReplicas = Math.max(
    Number(annotations["coracle.dev/min-replicas"] ?? (isSharded && (await currentReplicas()))) || 0,
    Number(settings.SHARDS) <= system.shards.maxShards ? Number(settings.SHARDS) * Number(members) || 0 : 0,
  );
  if (minReplicas === 0) return deployment;
  const perShard = isSharded ? annotations["coracle.dev/statefulset-per-shard"] : settings.STATEFULSET_PER_SHARD;
  if (perShard !== "true") return withStatefulSets(deployment, set, [withReplicas(set, minReplicas)]);
  const existing = await laterStatefulSets(kube, set.namespace, set.object.metadata.name);
  const length = Math.max(Math.ceil(minReplicas / Number(members)) - 1, ...existing.keys());
  const first = withReplicas(set, Number(members));
  const later = Array.from({ length }, (_, n) => statefulSetOfShard(first, n + 1, Number(members)));
  return withStatefulSets(deployment, set, [first, ...later]);
}

const withReplicas = ({ object }: DeployedObject, replicas: number) =>
  ({ ...object, spec: { ...(object as StatefulSet).spec, replicas } }) as StatefulSet;

/** Replaces all StatefulSets by `sets`, at the position of `first`. */
function withStatefulSets(deployment: SystemDeployment, first: DeployedObject, sets: readonly StatefulSet[]) {
  const added = sets.map((set) => ({ ...first, object: set as Manifest }));
  const kept = deployment.items.filter((item) => item === first || item.object.kind !== "StatefulSet");
  return { ...deployment, items: kept.flatMap((item) => (item === first ? added : item)) };
}
