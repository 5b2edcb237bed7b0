import { isPodReady } from "@coracle/kube";
import type { Pod } from "kubernetes-types/core/v1.js";

/**
 * Returns the reason to wait until `expectedPods` pods are ready; undefined once they are. The count matters because a
 * deleted pod is briefly absent from the list, and the next fault must not start while a member is missing.
 */
export function missingReadyPods(pods: readonly Pod[], expectedPods: number): string | undefined {
  if (pods.length < expectedPods) return `${expectedPods - pods.length} of ${expectedPods} pods to come back`;
  const unready = pods.find((pod) => !isPodReady(pod) || pod.metadata?.deletionTimestamp !== undefined);
  return unready && `${unready.metadata?.name} to be ready`;
}

/** Names a pod that can't start, and says why. Undefined if there is none. */
export const findStuckPod = (pods: readonly Pod[]): string | undefined =>
  findUnschedulable(pods) ?? findCrashLoop(pods);

function findCrashLoop(pods: readonly Pod[]): string | undefined {
  for (const { metadata, status } of pods) {
    const containers = [...(status?.initContainerStatuses ?? []), ...(status?.containerStatuses ?? [])];
    const exit = containers.find(({ state }) => state?.waiting?.reason === "CrashLoopBackOff")?.lastState?.terminated;
    if (exit) return `${metadata?.name} is in CrashLoopBackOff after exit code ${exit.exitCode} (see its logs)`;
  }
  return undefined;
}

/** Names a pod for which the scheduler finds no node, and says why. Undefined if there is none. */
function findUnschedulable(pods: readonly Pod[]): string | undefined {
  for (const { metadata, status } of pods) {
    const message = status?.conditions?.find(({ reason }) => reason === "Unschedulable")?.message;
    if (!message) continue;
    const advice = /Insufficient (cpu|memory)|Too many pods/.test(message)
      ? " (`coracle down` of another system makes room)"
      : "";
    return `${metadata?.name} has no node: ${message.replace(/\.$/, "")}${advice}`;
  }
  return undefined;
}
