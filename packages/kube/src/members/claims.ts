/** Replaces the PersistentVolumeClaims of a StatefulSet's pod by empty ones. */

import type { Pod } from "kubernetes-types/core/v1.js";
import { ifFound, type KubeClient, resources } from "../index.ts";

interface ClaimsContext {
  readonly kube: KubeClient;
  readonly namespace: string;
  waitFor(what: string, condition: () => boolean | Promise<boolean>): Promise<void>;
}

const claims = resources.persistentVolumeClaims;

/** Only claims named after the pod come from a volumeClaimTemplate. Others are shared, or the user's own. */
export const claimsOfPod = ({ metadata, spec }: Pod): string[] =>
  (spec?.volumes ?? [])
    .flatMap(({ persistentVolumeClaim: claim }) => claim?.claimName ?? [])
    .filter((name) => name.endsWith(`-${metadata?.name}`));

/**
 * Deletes a pod's PersistentVolumeClaims, which disappear once the pod is gone. `renewed` waits for the new ones.
 */
export async function deleteClaims(
  { kube, namespace, waitFor }: ClaimsContext,
  pod: Pod,
  isWiped: (claim: string) => boolean = () => true,
): Promise<{ readonly names: readonly string[]; renewed(): Promise<void> }> {
  const names = claimsOfPod(pod).filter((name) => isWiped(name));
  const uids = () =>
    Promise.all(names.map(async (name) => (await kube.get(claims, name, { namespace }).catch(ifFound))?.metadata?.uid));
  const before = await uids();
  for (const name of names) await kube.delete(claims, name, { namespace }).catch(ifFound);
  const areNew = async () => (await uids()).every((uid, n) => uid !== undefined && uid !== before[n]);
  return { names, renewed: () => waitFor("new claims", areNew) };
}
