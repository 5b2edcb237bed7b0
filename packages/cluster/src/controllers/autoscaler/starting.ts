/**
 * Whether a pod's CPU usage comes from its start-up and must not count as load. This is the rule of Kubernetes'
 * autoscaler, with its defaults.
 */
import type { Pod } from "kubernetes-types/core/v1.js";
import { parseTime, SECOND_MS } from "../../machinery/time.ts";
import { podCondition } from "../harness/pods.ts";

/** Kubernetes' `--horizontal-pod-autoscaler-cpu-initialization-period`. */
const INITIALIZATION_MS = 300 * SECOND_MS;
/** Kubernetes' `--horizontal-pod-autoscaler-initial-readiness-delay`. */
const READINESS_DELAY_MS = 30 * SECOND_MS;
/** The time that a sample of the metrics API covers (its `window`). */
const SAMPLE_WINDOW_MS = 15 * SECOND_MS;

export function isStarting(pod: Pod, now: number): boolean {
  const ready = podCondition(pod, "Ready");
  const startedAt = parseTime(pod.status?.startTime);
  if (!ready || startedAt === undefined) return true;
  const changedAt = parseTime(ready.lastTransitionTime) ?? startedAt;
  const isUnready = ready.status === "False";
  // During the first minutes, a sample counts only if the pod was ready for the whole time that it covers.
  if (now < startedAt + INITIALIZATION_MS) return isUnready || now < changedAt + SAMPLE_WINDOW_MS;
  // Later it also counts if the pod is unready, unless the pod was never ready.
  return isUnready && changedAt < startedAt + READINESS_DELAY_MS;
}
