import { isKubeError, type KubeClient, nameOf, resources } from "@coracle/kube";
import type { PodIdentity } from "../identity.ts";

/**
 * The pods of this StatefulSet that have a bound PVC, whether they exist or not. `labelSelector` is the StatefulSet's.
 * Resolves with none if the pod's Role does not let it list PVCs.
 */
export async function volumeOwners(
  kube: KubeClient,
  { set, namespace }: Pick<PodIdentity, "set" | "namespace">,
  labelSelector: string | undefined,
): Promise<readonly string[]> {
  if (set === undefined || !labelSelector) return [];
  const { items } = await kube
    .list(resources.persistentVolumeClaims, { namespace, labelSelector })
    .catch((error: unknown) => (isKubeError(error, "forbidden") ? { items: [] } : Promise.reject(error)));
  return items.flatMap((claim) => {
    const pod = `${set}-${nameOf(claim).split("-").at(-1)}`;
    return claim.status?.phase === "Bound" && nameOf(claim).endsWith(`-${pod}`) ? [pod] : [];
  });
}
