/** Formats a system's shards for `coracle status`, and keeps `coracle up` from scaling shards away. */

import { readShards, type ShardsReport, shardOfPod } from "@coracle/drill/shards";
import { resources } from "@coracle/kube";
import type { StatefulSet } from "kubernetes-types/apps/v1.js";
import type { ConfigMap, Pod } from "kubernetes-types/core/v1.js";
import { ofKind, type SystemDeployment } from "./deployment.ts";
import { table } from "./format-table.ts";
import type { Manifest } from "./manifests.ts";
import { ignoring } from "./objects.ts";

/** Undefined if there are no shards, and nothing is wrong with the settings for them. */
export async function shardsOf(
  { kube, system }: SystemDeployment,
  pods: readonly Pod[],
): Promise<ShardsReport | undefined> {
  const report = system.shards && (await readShards(kube, system.shards, pods));
  if (!report || (report.layout === null && report.problems.length === 0)) return undefined;
  return { ...report, problems: [...report.problems, ...crowdedShards(pods)] };
}

/** Warns of shards whose members all run on one node. The scheduler spreads pods, but does not know shards. */
export function crowdedShards(pods: readonly Pod[]): string[] {
  const nodesOf = (some: readonly Pod[]) => new Set(some.flatMap(({ spec }) => spec?.nodeName ?? []));
  if (nodesOf(pods).size < 2) return [];
  return [...new Set(pods.flatMap((pod) => shardOfPod(pod) ?? []))].flatMap((shard) => {
    const members = pods.filter((pod) => shardOfPod(pod) === shard);
    const [node, other] = nodesOf(members);
    return members.length > 1 && other === undefined
      ? `All members of shard ${shard} run on ${node}. Cordon it, delete one of their pods, and uncordon it.`
      : [];
  });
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

export function shardsState({ layout, isBalanced, slotsLeft, slotsUnavailable, shards }: ShardsReport): string {
  if (!layout) return "none yet";
  if (slotsUnavailable > 0) return `${layout.shards} wanted, ${slotsUnavailable} slots unavailable`;
  if (slotsLeft > 0) return `${layout.shards} wanted, ${slotsLeft} slots to move`;
  if (!isBalanced) return `${layout.shards} wanted, settling`;
  const hasSpare = shards.some(({ shard, readyMembers }) => shard >= layout.shards && readyMembers > 0);
  return `${layout.shards}, balanced${hasSpare ? "; the pods of the others can be scaled away" : ""}`;
}

/**
 * Sets the replicas in the manifests to what the shards need. Otherwise applying them again would scale shards away.
 * The Lease tells the number, because it is still there after `coracle down`.
 */
export async function withShards(deployment: SystemDeployment): Promise<SystemDeployment> {
  const { kube, system, items } = deployment;
  const [set] = ofKind(deployment, "StatefulSet");
  if (!system.shards || !set) return deployment;
  const { lease, configMap, defaultMembersPerShard } = system.shards;
  const options = { namespace: set.namespace };
  const ifFound = ignoring("not-found");
  const annotations = (await kube.get(resources.leases, lease, options).catch(ifFound))?.metadata?.annotations ?? {};
  const planned = ofKind(deployment, "ConfigMap").find(({ object }) => object.metadata.name === configMap)?.object;
  const running = await kube.get(resources.configMaps, configMap, options).catch(ifFound);
  const settings = { ...running?.data, ...(planned as ConfigMap | undefined)?.data };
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
  const object = { ...set.object, spec: { ...(set.object as StatefulSet).spec, replicas: minReplicas } } as Manifest;
  return { ...deployment, items: items.map((item) => (item === set ? { ...item, object } : item)) };
}
