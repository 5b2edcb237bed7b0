/** Computes a Deployment's status: replica counts, conditions and the progress deadline. */
import type { Deployment, DeploymentCondition, DeploymentStatus } from "kubernetes-types/apps/v1.js";
import { parseTime, SECOND_MS, timestamp } from "../../machinery/time.ts";
import { findCondition, withCondition, withoutCondition } from "../harness/conditions.ts";
import { availableOf, type OwnedSet, replicasOf } from "./replica-sets.ts";
import { rolloutLimits } from "./rollout.ts";

export interface ObservedDeployment {
  readonly deployment: Deployment;
  readonly newSet: OwnedSet | undefined;
  readonly sets: readonly OwnedSet[];
  /** Whether this reconcile created the new set, found it among the old ones (a rollback), or already knew it. */
  readonly origin: "created" | "found" | "known";
  readonly now: number;
}

type ReplicaCounts = Required<
  Pick<DeploymentStatus, "replicas" | "updatedReplicas" | "readyReplicas" | "availableReplicas" | "unavailableReplicas">
>;

function countReplicas({ newSet, sets }: ObservedDeployment): ReplicaCounts {
  const sum = (countOf: (set: OwnedSet) => number) => sets.reduce((total, set) => total + countOf(set), 0);
  const availableReplicas = sum(availableOf);
  return {
    replicas: sum(({ status }) => status?.replicas ?? 0),
    updatedReplicas: newSet?.status?.replicas ?? 0,
    readyReplicas: sum(({ status }) => status?.readyReplicas ?? 0),
    availableReplicas,
    unavailableReplicas: Math.max(0, sum(replicasOf) - availableReplicas),
  };
}

function availableCondition(
  { deployment }: ObservedDeployment,
  { availableReplicas }: ReplicaCounts,
): DeploymentCondition {
  const isAvailable = availableReplicas >= replicasOf(deployment) - rolloutLimits(deployment).unavailable;
  return isAvailable
    ? {
        type: "Available",
        status: "True",
        reason: "MinimumReplicasAvailable",
        message: "Deployment has minimum availability.",
      }
    : {
        type: "Available",
        status: "False",
        reason: "MinimumReplicasUnavailable",
        message: "Deployment does not have minimum availability.",
      };
}

const isComplete = ({ deployment }: ObservedDeployment, counts: ReplicaCounts) => {
  const wanted = replicasOf(deployment);
  return counts.updatedReplicas === wanted && counts.replicas === wanted && counts.availableReplicas === wanted;
};

const hasProgressed = ({ status = {} }: Deployment, counts: ReplicaCounts) =>
  counts.updatedReplicas > (status.updatedReplicas ?? 0) ||
  counts.readyReplicas > (status.readyReplicas ?? 0) ||
  counts.availableReplicas > (status.availableReplicas ?? 0) ||
  counts.replicas - counts.updatedReplicas < (status.replicas ?? 0) - (status.updatedReplicas ?? 0);

const deadlineMs = ({ spec }: Deployment) => (spec?.progressDeadlineSeconds ?? 600) * SECOND_MS;

/** Milliseconds until a rollout without progress counts as failed. Undefined if no rollout is in progress. */
export function deadlineInMs({ status, spec }: Deployment, now: number): number | undefined {
  const progressing = findCondition(status?.conditions, "Progressing");
  if (spec?.paused || progressing?.reason === "NewReplicaSetAvailable" || progressing?.status !== "True")
    return undefined;
  return Math.max(0, (parseTime(progressing.lastUpdateTime) ?? now) + deadlineMs({ spec }) - now);
}

/** The Progressing condition. Undefined if it should not change. */
function progressing(observed: ObservedDeployment, counts: ReplicaCounts): DeploymentCondition | undefined {
  const { deployment, newSet, origin, now } = observed;
  const name = JSON.stringify(newSet?.metadata.name ?? "");
  const condition = (status: string, reason: string, message: string) => ({
    type: "Progressing",
    status,
    reason,
    message,
  });
  if (deployment.spec?.paused) return condition("Unknown", "DeploymentPaused", "Deployment is paused");
  if (!newSet) return undefined;
  if (isComplete(observed, counts))
    return condition("True", "NewReplicaSetAvailable", `ReplicaSet ${name} has successfully progressed.`);
  if (origin === "created") return condition("True", "NewReplicaSetCreated", `Created new replica set ${name}`);
  if (origin === "found") return condition("True", "FoundNewReplicaSet", `Found new replica set ${name}`);
  if (hasProgressed(deployment, counts))
    return condition("True", "ReplicaSetUpdated", `ReplicaSet ${name} is progressing.`);
  const before = findCondition(deployment.status?.conditions, "Progressing");
  if (before?.reason === "DeploymentPaused") return condition("Unknown", "DeploymentResumed", "Deployment is resumed");
  return deadlineInMs(deployment, now) === 0
    ? condition("False", "ProgressDeadlineExceeded", `ReplicaSet ${name} has timed out progressing.`)
    : undefined;
}

/** Sets the condition. Its lastUpdateTime changes if the status or the reason changes, or if `isProgress` is true. */
function setCondition(
  conditions: DeploymentCondition[] | undefined,
  next: DeploymentCondition,
  now: number,
  isProgress: boolean,
) {
  const old = findCondition(conditions, next.type);
  const isSame = old?.status === next.status && old.reason === next.reason;
  const lastUpdateTime = isSame && !isProgress ? old?.lastUpdateTime : timestamp(now);
  return withCondition(conditions, { ...next, lastUpdateTime }, now);
}

/** If a ReplicaSet can't create its pods, the Deployment shows this too. A failure of the new set takes precedence. */
function replicaFailure({ newSet, sets }: ObservedDeployment): DeploymentCondition | undefined {
  const failures = [newSet, ...sets].map((set) => findCondition(set?.status?.conditions, "ReplicaFailure"));
  const found = failures.find((condition) => condition?.status === "True");
  return found && { type: found.type, status: found.status, reason: found.reason, message: found.message };
}

export function deploymentStatus(observed: ObservedDeployment): DeploymentStatus {
  const { deployment, now } = observed;
  const counts = countReplicas(observed);
  const progress = progressing(observed, counts);
  let conditions = setCondition(deployment.status?.conditions, availableCondition(observed, counts), now, false);
  if (progress) conditions = setCondition(conditions, progress, now, progress.reason === "ReplicaSetUpdated");
  const failure = replicaFailure(observed);
  conditions = failure ? setCondition(conditions, failure, now, false) : withoutCondition(conditions, "ReplicaFailure");
  const { collisionCount } = deployment.status ?? {};
  const nonZeroCounts = Object.fromEntries(Object.entries(counts).filter(([, count]) => count > 0));
  return {
    observedGeneration: deployment.metadata?.generation,
    ...nonZeroCounts,
    conditions,
    ...(collisionCount && { collisionCount }),
  };
}
