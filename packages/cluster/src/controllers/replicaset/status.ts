import type { ReplicaSet, ReplicaSetCondition, ReplicaSetStatus } from "kubernetes-types/apps/v1.js";
import type { Pod } from "kubernetes-types/core/v1.js";
import { withCondition, withoutCondition } from "../harness/conditions.ts";
import { isAvailable, isReady } from "../harness/pods.ts";
import { hasLabels } from "../harness/selectors.ts";

/**
 * The set's status, computed from its active pods. `failure` is the error that prevented the creation or deletion of
 * pods.
 */
export function replicaSetStatus(
  set: ReplicaSet,
  pods: readonly Pod[],
  now: number,
  failure?: Failure,
): ReplicaSetStatus {
  const minReadySeconds = set.spec?.minReadySeconds ?? 0;
  const count = (test: (pod: Pod) => boolean) => pods.filter(test).length;
  const templateLabels = set.spec?.template?.metadata?.labels ?? {};
  const conditions = failure
    ? withFailure(set.status?.conditions, failure, now)
    : withoutCondition(set.status?.conditions, "ReplicaFailure");
  return {
    replicas: pods.length,
    fullyLabeledReplicas: count(({ metadata }) => hasLabels(templateLabels, metadata?.labels)),
    readyReplicas: count(isReady),
    availableReplicas: count((pod) => isAvailable(pod, minReadySeconds, now)),
    observedGeneration: set.metadata?.generation,
    ...(conditions.length > 0 && { conditions }),
  };
}

/**
 * As in Kubernetes, a reported failure is not updated as long as its reason stays the same. Its message names the pod
 * that could not be created, which is different at each attempt. So an update would change the status each time, and
 * each change would trigger the next attempt.
 */
function withFailure(conditions: ReplicaSetCondition[] | undefined, failure: Failure, now: number) {
  const isReported = conditions?.some(({ type, reason }) => type === "ReplicaFailure" && reason === failure.reason);
  if (conditions && isReported) return conditions;
  return withCondition(conditions, { type: "ReplicaFailure", status: "True", ...failure }, now);
}

export interface Failure {
  readonly reason: "FailedCreate" | "FailedDelete";
  readonly message: string;
}
