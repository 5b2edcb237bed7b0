import { isPodReady } from "@coracle/kube";
import type { Pod } from "kubernetes-types/core/v1.js";

/**
 * Returns what is missing until `wanted` pods are ready. Pods are counted because a deleted pod is, for a moment,
 * neither listed nor replaced. Without that, the next fault would come while the system lacks a member.
 */
export function missingReadyPods(pods: readonly Pod[], wanted: number): string | undefined {
  if (pods.length < wanted) return `${wanted - pods.length} of ${wanted} pods to come back`;
  const one = pods.find((pod) => !isPodReady(pod) || pod.metadata?.deletionTimestamp !== undefined);
  return one && `${one.metadata?.name} to be ready`;
}
