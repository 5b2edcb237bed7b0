/** Finds the pods that have the same data as another. */

import type { Pod } from "kubernetes-types/core/v1.js";
import { isPodReady, mainContainer, nameOf } from "../index.ts";
import { shardOfPod } from "../shards/report.ts";

/** The pods that run the same server, including `pod`. They may belong to several workloads, as validators do. */
export const membersLike = (pod: Pod, pods: readonly Pod[]): Pod[] =>
  pods.filter((other) => areAlike(pod, other) && other.metadata?.deletionTimestamp === undefined);

/** The other members with the pod's data, by name. */
export const copiesOf = (pod: Pod, pods: readonly Pod[]): Pod[] =>
  membersLike(pod, pods)
    .filter((other) => nameOf(other) !== nameOf(pod) && shardOfPod(other) === shardOfPod(pod))
    .sort((a, b) => nameOf(a).localeCompare(nameOf(b)));

/** A pod that has never started names no shard, and its disk may be of any. Then each shard needs a ready member. */
export function hasReadyCopy(pod: Pod, pods: readonly Pod[]): boolean {
  const members = membersLike(pod, pods);
  const shards = members.flatMap((each) => shardOfPod(each) ?? []);
  if (shardOfPod(pod) !== undefined || shards.length === 0) return copiesOf(pod, pods).some(isPodReady);
  const served = new Set(members.filter(isPodReady).flatMap((each) => shardOfPod(each) ?? []));
  return served.size > Math.max(...shards);
}

function areAlike(pod: Pod, other: Pod): boolean {
  const [owner, otherOwner] = [pod, other].map(({ metadata }) => metadata?.ownerReferences?.[0]);
  const [server, otherServer] = [pod, other].map(mainContainer);
  if (owner && owner.uid === otherOwner?.uid) return true;
  return owner?.kind === otherOwner?.kind && server?.name === otherServer?.name && server?.image === otherServer?.image;
}
