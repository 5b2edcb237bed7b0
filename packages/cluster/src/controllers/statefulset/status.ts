/** Computes a StatefulSet's status: its replica counts and revisions. */
import type { StatefulSet, StatefulSetStatus } from "kubernetes-types/apps/v1.js";
import type { Pod } from "kubernetes-types/core/v1.js";
import { isActive, isAvailable, isRunningAndReady } from "../harness/pods.ts";
import { revisionOf } from "./identity.ts";
import type { ObservedStatefulSet } from "./plan.ts";

/** Whether a rolling update has reached every replica. The updated revision then becomes the current one. */
const isRolledOut = ({ spec }: StatefulSet, { replicas, readyReplicas, updatedReplicas }: StatefulSetStatus) => {
  const wanted = spec?.replicas ?? 1;
  const isRolling = (spec?.updateStrategy?.type ?? "RollingUpdate") === "RollingUpdate";
  return isRolling && replicas === wanted && readyReplicas === wanted && updatedReplicas === wanted;
};

/** Kubernetes omits these counters if they are zero. */
const omittedZeroes = ["readyReplicas", "currentReplicas", "updatedReplicas"] as const;

export function statusOf({ set, pods, currentRevision, updateRevision, now }: ObservedStatefulSet): StatefulSetStatus {
  const count = (test: (pod: Pod) => boolean) => pods.filter(test).length;
  const ofRevision = (revision: string) => count((pod) => isActive(pod) && revisionOf(pod) === revision);
  const status: StatefulSetStatus = {
    ...set.status,
    observedGeneration: set.metadata?.generation,
    replicas: count(() => true),
    readyReplicas: count(isRunningAndReady),
    availableReplicas: count((pod) => isRunningAndReady(pod) && isAvailable(pod, set.spec?.minReadySeconds ?? 0, now)),
    currentReplicas: ofRevision(currentRevision),
    updatedReplicas: ofRevision(updateRevision),
    currentRevision,
    updateRevision,
    collisionCount: set.status?.collisionCount ?? 0,
  };
  if (isRolledOut(set, status))
    Object.assign(status, { currentReplicas: status.updatedReplicas, currentRevision: updateRevision });
  for (const field of omittedZeroes) if (status[field] === 0) delete status[field];
  return status;
}
