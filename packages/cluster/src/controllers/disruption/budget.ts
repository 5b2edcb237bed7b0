/** Computes how many pods a PodDisruptionBudget allows to evict. Pure. */

import type { Pod } from "kubernetes-types/core/v1.js";
import type { Condition } from "kubernetes-types/meta/v1.js";
import type { PodDisruptionBudget, PodDisruptionBudgetStatus } from "kubernetes-types/policy/v1.js";
import { parseTime } from "../../machinery/time.ts";
import type { Stored } from "../../machinery/types.ts";
import { withCondition } from "../harness/conditions.ts";
import { resolveIntOrPercent } from "../harness/int-or-percent.ts";
import { isActive, isReady } from "../harness/pods.ts";

/** If an evicted pod is still there after this time, the eviction is assumed to have failed. */
export const DISRUPTION_TIMEOUT_MS = 120_000;

export interface ObservedBudget {
  readonly budget: PodDisruptionBudget;
  /** The selected pods that have not ended. */
  readonly pods: readonly Stored<Pod>[];
  /** The total number of replicas that the pods' controllers want. Undefined if a pod has no such controller. */
  readonly expectedScale: number | undefined;
  readonly now: number;
}

/**
 * The expected number of pods and how many must be healthy. Percentages and maxUnavailable require the controllers'
 * scale; a plain minAvailable does not. Undefined if the scale is required but unknown.
 */
function expectedPodCounts({
  budget,
  pods,
  expectedScale,
}: ObservedBudget): { expected: number; desired: number } | undefined {
  const { minAvailable, maxUnavailable } = budget.spec ?? {};
  if (maxUnavailable === undefined && typeof minAvailable === "number")
    return { expected: pods.length, desired: minAvailable };
  if (expectedScale === undefined) return undefined;
  const desired =
    maxUnavailable === undefined
      ? resolveIntOrPercent(minAvailable ?? 1, expectedScale, "up")
      : Math.max(0, expectedScale - resolveIntOrPercent(maxUnavailable, expectedScale, "up"));
  return { expected: expectedScale, desired };
}

/** Evictions that were allowed, but whose pods are still running. Those that took effect or are too old are dropped. */
function pendingDisruptions({ budget, pods, now }: ObservedBudget): Record<string, string> {
  const present = new Map(pods.map((pod) => [pod.metadata.name, pod]));
  const granted = Object.entries(budget.status?.disruptedPods ?? {});
  return Object.fromEntries(
    granted.filter(([name, time]) => {
      const pod = present.get(name);
      return pod !== undefined && isActive(pod) && now - (parseTime(time) ?? 0) < DISRUPTION_TIMEOUT_MS;
    }),
  );
}

/** The status of the budget. If the expectation is unknown, no disruption is allowed. */
export function budgetStatus(observed: ObservedBudget): PodDisruptionBudgetStatus {
  const { budget, pods, now } = observed;
  const disruptedPods = pendingDisruptions(observed);
  const isHealthy = (pod: Stored<Pod>) =>
    isActive(pod) && isReady(pod) && !Object.hasOwn(disruptedPods, pod.metadata.name);
  const { expected, desired } = expectedPodCounts(observed) ?? { expected: pods.length, desired: pods.length };
  const currentHealthy = pods.filter(isHealthy).length;
  const disruptionsAllowed = expected > 0 ? Math.max(0, currentHealthy - desired) : 0;
  const observedGeneration = budget.metadata?.generation;
  const reason = disruptionsAllowed > 0 ? "SufficientPods" : "InsufficientPods";
  const condition = {
    type: "DisruptionAllowed",
    status: disruptionsAllowed > 0 ? "True" : "False",
    reason,
    message: "",
  };
  const conditions = budget.status?.conditions as Condition[] | undefined;
  return {
    ...(Object.keys(disruptedPods).length > 0 && { disruptedPods }),
    conditions: withCondition(conditions, { ...condition, observedGeneration, lastTransitionTime: "" }, now),
    currentHealthy,
    desiredHealthy: desired,
    disruptionsAllowed,
    expectedPods: expected,
    observedGeneration,
  };
}
