/** What is lost if PVCs of a kvstore are deleted. */
import type { BackupContext, Loss } from "@coracle/backup";
import { ifFound, resources } from "@coracle/kube";
import { findShards, ownName, readyPods, type ShardPods } from "./store-pods.ts";

export async function lossesOfDeletingAll(context: BackupContext): Promise<readonly Loss[]> {
  const { kube, namespace } = context;
  const claims = (await findShards(context)).flatMap(({ claimOwners }) => claimOwners).length;
  const backupClaim = ownName(context, "backup-pvc");
  const backups = await kube.get(resources.persistentVolumeClaims, backupClaim, { namespace }).catch(ifFound);
  const texts = [
    ...(claims > 0
      ? [`All keys of ${ownName(context, "kvstore")} are deleted, with its members' ${claims} PVCs.`]
      : []),
    ...(backups?.status?.phase === "Bound"
      ? [`The PVC ${backupClaim}, which has the nightly backups, is deleted too.`]
      : []),
  ];
  return texts.map((text) => ({ kind: "data", text }));
}

export async function lossesOfDeletingPods(context: BackupContext, pods: readonly string[]): Promise<readonly Loss[]> {
  const ready = await readyPods(context);
  return (await findShards(context)).flatMap((shard) => lossInShard(shard, pods, ready) ?? []);
}

/** Nothing is lost if a member stays that is in sync and ready. The Lease alone may still name an emptied disk. */
export function lossInShard(
  { inSync = [], claimOwners, doomed }: Pick<ShardPods, "inSync" | "claimOwners" | "doomed">,
  pods: readonly string[],
  ready: readonly string[],
): Loss | undefined {
  const affected = pods.filter((pod) => claimOwners.includes(pod));
  const stays = (pod: string): boolean => ready.includes(pod) && !pods.includes(pod) && !doomed.includes(pod);
  if (affected.length === 0 || inSync.some(stays)) return undefined;
  const text =
    `${affected.join(", ")} may have the last copy of acknowledged writes: no other member is both ready and in sync ` +
    `(in sync: ${inSync.join(", ") || "unknown"}).`;
  return { kind: "data", text };
}
