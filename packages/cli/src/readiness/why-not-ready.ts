/** Says why a pod is not ready, in a few words. Pure. */

import { oneLineEach } from "@coracle/base/quote";
import { isPodReady } from "@coracle/kube";
import type { ContainerStatus, Pod } from "kubernetes-types/core/v1.js";

/** Every container waits for these at first. */
const normalWaitingReasons = new Set(["ContainerCreating", "PodInitializing"]);

/** Undefined if the pod is ready. `ownReason` is what its program says, if anything. */
export function whyNotReady(pod: Pod, ownReason?: string): string | undefined {
  if (pod.metadata?.deletionTimestamp) return "is stopping";
  if (isPodReady(pod)) return undefined;
  const { conditions = [], initContainerStatuses = [], containerStatuses = [] } = oneLineEach(pod.status) ?? {};
  const unscheduled = conditions.find(({ type, status }) => type === "PodScheduled" && status === "False");
  if (unscheduled) return `waits for a node: ${unscheduled.message ?? unscheduled.reason ?? "none fits"}`;
  // Only the node controller takes the readiness of a pod whose kubelet last called all its containers ready.
  const wasReady = conditions.some(({ type, status }) => type === "ContainersReady" && status === "True");
  if (wasReady && !pod.spec?.readinessGates?.length) return `is on the node ${pod.spec?.nodeName}, which is NotReady`;
  const all = [...initContainerStatuses, ...containerStatuses];
  const problem = all.map(problemOf).find((text) => text !== undefined) ?? ownReason;
  if (problem !== undefined) return problem;
  const running = containerStatuses.filter(({ state }) => state?.running);
  if (running.some(({ started }) => started === false)) return "runs, but has not passed its startup probe";
  return running.length > 0 ? "runs, but is not ready yet" : "is starting";
}

function problemOf({ state }: ContainerStatus): string | undefined {
  const { waiting, terminated } = state ?? {};
  if (waiting?.reason && !normalWaitingReasons.has(waiting.reason))
    return `waits: ${waiting.reason}${waiting.message ? `, ${waiting.message}` : ""}`;
  if (terminated && terminated.exitCode !== 0)
    return `ended with ${terminated.exitCode} (${terminated.reason ?? "Error"})`;
  return undefined;
}
