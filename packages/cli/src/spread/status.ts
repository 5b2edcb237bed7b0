/** Reads where a store's members run and how many a write needs, for the warnings of `coracle status`. */

import { nameOf, resources } from "@coracle/kube";
import { shardOfPod } from "@coracle/kube/shards";
import type { Node, Pod } from "kubernetes-types/core/v1.js";
import { namespaceOf, type SystemDeployment } from "../deployment/deployment.ts";
import { type ClusterRef, kubectlCommand, targetFlags } from "../hints.ts";
import { ignoring, nodes as nodeResource } from "../objects/objects.ts";
import { type Location, type MemberGroup, spreadWarnings, ZONE_LABEL } from "./risks.ts";

type PodGroup = Omit<MemberGroup, "members"> & { readonly pods: readonly Pod[] };

/** Leaves out groups with a pod that has no node yet. */
export async function spreadWarningsOf(
  deployment: SystemDeployment,
  pods: readonly Pod[],
  clusterRef: ClusterRef,
): Promise<string[]> {
  const { kube, system } = deployment;
  const members = pods.filter(({ metadata }) => metadata?.ownerReferences?.[0]?.kind === "StatefulSet");
  const groups = members.length === 0 ? [] : await groupsOf(deployment, members);
  if (groups.length === 0) return [];
  const isUsable = (node: Node): boolean =>
    members.some(({ spec }) => spec?.nodeName === nameOf(node)) || !isReserved(node);
  const nodes = (await kube.list(nodeResource).catch(ignoring("forbidden")))?.items.filter(isUsable).map(locationOf);
  const locate = (pod: Pod) => {
    const node = pod.spec?.nodeName ?? "";
    return { pod: nameOf(pod), node, zone: nodes?.find((each) => each.node === node)?.zone };
  };
  return spreadWarnings({
    groups: groups
      .filter((group) => group.pods.every(({ spec }) => spec?.nodeName))
      .map((group) => ({ ...group, members: group.pods.map(locate) })),
    nodes,
    kubectl: kubectlCommand(clusterRef),
    replaceDisk: (pod) => `coracle replace-disk ${system.name} ${pod}${targetFlags(clusterRef)}`,
  });
}

const locationOf = (node: Node): Location => ({ node: nameOf(node), zone: node.metadata?.labels?.[ZONE_LABEL] });

/** Such as a control plane. The taints of a node that is cordoned or down will pass. */
const isReserved = ({ spec }: Node): boolean =>
  (spec?.taints ?? []).some(
    ({ key, effect }) => effect !== "PreferNoSchedule" && !key.startsWith("node.kubernetes.io/"),
  );

async function groupsOf(deployment: SystemDeployment, pods: readonly Pod[]): Promise<PodGroup[]> {
  const { kube, system } = deployment;
  if (system.needsMajority) return [{ title: "the store", pods, needed: Math.floor(pods.length / 2) + 1 }];
  if (!system.shards) return [];
  const { lease, configMap } = system.shards;
  const options = { namespace: namespaceOf(deployment) };
  const unread = ignoring("not-found", "forbidden");
  const [leases, settings] = await Promise.all([
    kube.list(resources.leases, options).catch(unread),
    kube.get(resources.configMaps, configMap, options).catch(unread),
  ]);
  const { REPLICATION_ENABLED, REPLICATION_MODE, MIN_IN_SYNC } = settings?.data ?? {};
  if (REPLICATION_ENABLED === "false") return [];
  const recorded = (shard: number, key: string): number => {
    const found = leases?.items.find((each) => nameOf(each) === (shard === 0 ? lease : `${lease}-${shard}`));
    return Number(found?.metadata?.annotations?.[`coracle.dev/${key}`]) || 1;
  };
  const neededIn = (shard: number): number =>
    REPLICATION_MODE === "async" ? 1 : Math.max(Number(MIN_IN_SYNC) || 1, recorded(shard, "in-sync-min"));
  const shards = [...new Set(pods.flatMap((pod) => shardOfPod(pod) ?? []))];
  if (shards.length === 0) return [{ title: "the store", pods, needed: neededIn(0) }];
  return shards
    .map((shard) => ({
      title: `shard ${shard}`,
      pods: pods.filter((pod) => shardOfPod(pod) === shard),
      needed: neededIn(shard),
    }))
    .filter((group) => group.pods.length >= recorded(0, "members-per-shard"));
}
