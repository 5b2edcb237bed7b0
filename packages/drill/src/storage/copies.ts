/** Keeps faults that destroy data away from its last copy. */

import type { Loss } from "@coracle/backup";
import { isPodReady, nameOf } from "@coracle/kube";
import type { Pod } from "kubernetes-types/core/v1.js";
import { DrillError } from "../errors.ts";
import { shardOfPod } from "../shards/report.ts";
import type { DataWatch } from "./data-watch.ts";

export interface CopiesContext {
  findLosses?(pod: string): Promise<readonly Loss[]>;
  readonly data?: DataWatch | undefined;
  pods(): Promise<readonly Pod[]> | readonly Pod[];
  waitFor(what: string, condition: () => Promise<boolean>): Promise<void>;
}

/** The pods that run the same server, including `pod`. They may belong to several workloads, as validators do. */
export const membersLike = (pod: Pod, pods: readonly Pod[]): Pod[] =>
  pods.filter((other) => areAlike(pod, other) && other.metadata?.deletionTimestamp === undefined);

/** The other members with the pod's data, by name. */
export const copiesOf = (pod: Pod, pods: readonly Pod[]): Pod[] =>
  membersLike(pod, pods)
    .filter((other) => nameOf(other) !== nameOf(pod) && shardOfPod(other) === shardOfPod(pod))
    .sort((a, b) => nameOf(a).localeCompare(nameOf(b)));

function areAlike(pod: Pod, other: Pod): boolean {
  const [owner, otherOwner] = [pod, other].map(({ metadata }) => metadata?.ownerReferences?.[0]);
  const [server, otherServer] = [pod, other].map(({ spec }) => spec?.containers[0]);
  if (owner && owner.uid === otherOwner?.uid) return true;
  return owner?.kind === otherOwner?.kind && server?.name === otherServer?.name && server?.image === otherServer?.image;
}

/**
 * Resolves with the names of the other members that hold the pod's data, once they are ready and checked. Rejects with
 * `impossible` if there is none, or if the system says that something would be lost. `sparesKeys` is for faults that
 * leave the files with private keys alone.
 */
export async function requireCopies(context: CopiesContext, pod: Pod, { sparesKeys = false } = {}): Promise<string[]> {
  const { data } = context;
  let copies: Pod[] = [];
  await context.waitFor(`the other members with the data of ${nameOf(pod)} to be ready`, async () => {
    copies = copiesOf(pod, await context.pods()).filter((copy) => !data?.isSuspect(nameOf(copy)));
    return copies.every(isPodReady);
  });
  if (copies.length === 0)
    throw new DrillError("impossible", `${nameOf(pod)} may hold the last intact copy of its data`);
  await data?.requireIntact();
  const losses = (await context.findLosses?.(nameOf(pod))) ?? [];
  const texts = losses.filter(({ kind }) => kind !== "keys" || !sparesKeys).map(({ text }) => text);
  if (texts.length > 0) throw new DrillError("impossible", `something would be lost (${texts.join(" ")})`);
  return copies.map(nameOf);
}
