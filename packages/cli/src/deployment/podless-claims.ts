/** The PVCs that a scale-down has left. They keep their data, and a later scale-up starts members on them. */
import { mainContainerName, nameOf, resources } from "@coracle/kube";
import { shardOfStatefulSet } from "@coracle/kube/shards";
import type { StatefulSet } from "kubernetes-types/apps/v1.js";
import type { PersistentVolumeClaim, Pod } from "kubernetes-types/core/v1.js";
import { ignoring } from "../objects/objects.ts";
import { namespaceOf, ofKind, type SystemDeployment } from "./deployment.ts";

/**
 * @format kvstore: A PVC's annotation `coracle.dev/abandoned`
 * Marks a PVC that had no pod when a recovery restarted the store on empty disks. The value is the time of that
 * recovery.
 * @since 0.5.0: the annotation, which older releases ignore.
 */
export const ABANDONED_ANNOTATION = "coracle.dev/abandoned";

export interface PodlessClaim {
  readonly name: string;
  /** The pod that would mount it, and that pod's StatefulSet, which may have been deleted. */
  readonly pod: string;
  readonly statefulSet: string;
  readonly ordinal: number;
  /** The container of its server. */
  readonly container: string;
  readonly isAbandoned: boolean;
}

/** None without the right to list PVCs and StatefulSets. */
export async function podlessClaimsOf(deployment: SystemDeployment, pods: readonly Pod[]): Promise<PodlessClaim[]> {
  const { kube } = deployment;
  const selection = { namespace: namespaceOf(deployment) };
  const [sets, claims] = await Promise.all([
    kube.list(resources.statefulSets, selection).catch(ignoring("forbidden")),
    kube.list(resources.persistentVolumeClaims, selection).catch(ignoring("forbidden")),
  ]);
  const own = ofKind(deployment, "StatefulSet").map(({ object }) => object.metadata.name);
  return findPodless(own, sets?.items ?? [], claims?.items ?? [], pods);
}

/** `own` are the names of the installation's StatefulSets. A pod that its StatefulSet is about to create counts as there. */
export function findPodless(
  own: readonly string[],
  sets: readonly StatefulSet[],
  claims: readonly PersistentVolumeClaim[],
  pods: readonly Pod[],
): PodlessClaim[] {
  const replicasOf = (name: string): number => sets.find((set) => nameOf(set) === name)?.spec?.replicas ?? 0;
  const ownSets = sets.filter((set) => own.includes(nameOf(set)));
  return claims
    .filter(({ metadata, status }) => status?.phase === "Bound" && !metadata?.deletionTimestamp)
    .flatMap((claim) => ownSets.flatMap((set) => claimOf(set, claim)).slice(0, 1))
    .filter(({ statefulSet, ordinal }) => ordinal >= replicasOf(statefulSet))
    .filter(({ pod }) => !pods.some((each) => nameOf(each) === pod))
    .sort((a, b) => a.name.localeCompare(b.name, "en", { numeric: true }));
}

function claimOf(set: StatefulSet, claim: PersistentVolumeClaim): PodlessClaim[] {
  const { labels, annotations } = claim.metadata ?? {};
  const name = nameOf(claim);
  return (set.spec?.volumeClaimTemplates ?? []).flatMap((template) => {
    const prefix = `${nameOf(template)}-`;
    const pod = name.startsWith(prefix) ? name.slice(prefix.length) : "";
    const [, statefulSet = "", ordinal] = /^(.+)-(\d+)$/.exec(pod) ?? [];
    const shard = shardOfStatefulSet(nameOf(set), statefulSet);
    // Another store may itself be called NAME-shard-1.
    if (shard === undefined || (shard > 0 && labels?.app !== nameOf(set))) return [];
    const container = mainContainerName(set.spec?.template);
    const isAbandoned = annotations?.[ABANDONED_ANNOTATION] !== undefined;
    return { name, pod, statefulSet, ordinal: Number(ordinal), container, isAbandoned };
  });
}

export const claimNames = (claims: readonly PodlessClaim[]): string[] => claims.map(({ name }) => name);

/** For the plan of a recovery. `kubectl` is given if the store may begin anew. */
export function podlessLines(claims: readonly PodlessClaim[], kubectl?: string): string[] {
  if (claims.length === 0) return [];
  const found = `PVCs without a pod: ${claimNames(claims).join(", ")}. They stay as they are, and their data is not used.`;
  if (kubectl === undefined) return [found];
  const caution = "If the store begins anew on empty disks, they can't rejoin it. Delete them before you scale up";
  return [found, `${caution}: ${deleteCommand(claims, kubectl)}`];
}

export const deleteCommand = (claims: readonly PodlessClaim[], kubectl: string): string =>
  `${kubectl} delete pvc ${claimNames(claims).join(" ")}`;
