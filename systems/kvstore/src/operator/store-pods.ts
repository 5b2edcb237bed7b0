/** A kvstore as Kubernetes shows it: its shards, and their pods, PVCs and Leases. */
import type { BackupContext } from "@coracle/backup";
import { ifFound, isPodReady, type KubeObject, nameIn, nameOf, resources } from "@coracle/kube";
import { inSyncOf } from "@coracle/lease-log";
import { layoutIn, leaseOf, minReplicasIn } from "../node/sharding/layout.ts";
import { parsePodName, podNames, podsOfShards, shardOfPod } from "../node/sharding/pod-names.ts";

const CLAIM_PREFIX = "data-";

type Cluster = Pick<BackupContext, "kube" | "namespace" | "installation">;

/** What the store calls an object of the manifests. */
export const ownName = ({ installation }: Cluster, name: string): string =>
  nameIn({ system: "kvstore", name: installation }, name);

export interface ShardPods {
  readonly shard: number;
  readonly lease: string;
  /** The pods that should run, and those that are in sync. */
  readonly members: readonly string[];
  /** Undefined if there is no Lease that says so. */
  readonly inSync: readonly string[] | undefined;
  /** The pods that have a PVC, also those that were scaled away. */
  readonly claimOwners: readonly string[];
  /** Those of them whose PVC is deleted already, and goes when the pod ends. */
  readonly doomed: readonly string[];
}

export const claimNameOf = (pod: string): string => CLAIM_PREFIX + pod;
const ownerOf = (claim: KubeObject): string => nameOf(claim).slice(CLAIM_PREFIX.length);

/** The shards that should run, or may own slots. A store without shards is shard 0. */
export async function findShards(cluster: Cluster): Promise<readonly ShardPods[]> {
  const { kube, namespace } = cluster;
  const store = ownName(cluster, "kvstore");
  const firstLease = ownName(cluster, "kvstore-leader");
  const annotationsOf = async (lease: string) =>
    (await kube.get(resources.leases, lease, { namespace }).catch(ifFound))?.metadata?.annotations;
  const [first, sets, claims] = await Promise.all([
    annotationsOf(firstLease),
    kube.list(resources.statefulSets, { namespace }),
    kube.list(resources.persistentVolumeClaims, { namespace, labelSelector: `app=${store}` }),
  ]);
  const layout = layoutIn(first);
  const shardOf = (pod: string): number => parsePodName(store, pod)?.namedShard ?? shardOfPod(store, pod, layout) ?? 0;
  const running = sets.items
    .filter(({ spec }) => spec?.selector.matchLabels?.app === store)
    .flatMap((set) => podNames(nameOf(set), 0, set.spec?.replicas ?? 0))
    .filter((pod) => !layout || shardOfPod(store, pod, layout) !== undefined);
  const needed = layout ? podsOfShards(store, 0, (minReplicasIn(first) ?? 0) / layout.membersPerShard, layout) : [];
  const pods = [...needed, ...running];
  const owners = claims.items.map(ownerOf);
  const doomed = claims.items.filter(({ metadata }) => metadata?.deletionTimestamp).map(ownerOf);
  const describe = async (shard: number): Promise<ShardPods> => {
    const isOwn = (pod: string): boolean => shardOf(pod) === shard;
    const lease = leaseOf(firstLease, shard);
    const inSync = inSyncOf(await annotationsOf(lease))?.members;
    const members = [...new Set([...pods.filter(isOwn), ...(inSync ?? [])])];
    return { shard, lease, inSync, members, claimOwners: owners.filter(isOwn), doomed: doomed.filter(isOwn) };
  };
  return Promise.all([...new Set([0, ...pods.map(shardOf)])].map(describe));
}

/** Primaries come first. A member with damaged data is not ready. */
export async function readyPods(cluster: Cluster): Promise<readonly string[]> {
  const { kube, namespace } = cluster;
  const store = ownName(cluster, "kvstore");
  const { items } = await kube.list(resources.pods, { namespace, labelSelector: `app=${store}` });
  const ready = items.filter((pod) => isPodReady(pod) && !pod.metadata?.deletionTimestamp);
  return [...new Set([...ready.filter((pod) => pod.metadata?.labels?.role === "master"), ...ready].map(nameOf))];
}
