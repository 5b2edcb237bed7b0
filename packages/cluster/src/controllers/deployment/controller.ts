import type { Deployment } from "kubernetes-types/apps/v1.js";
import { isStatus } from "../../machinery/errors.ts";
import { jsonEqual } from "../../machinery/json.ts";
import type { Stored } from "../../machinery/types.ts";
import { claimChildren } from "../harness/adoption.ts";
import type { Controller, ControllerContext } from "../harness/controller.ts";
import { controllerOf, isControlledBy, isDeleting } from "../harness/owners.ts";
import { type ObjectKey, type Watch, watch, watchOwned, watchSelf } from "../harness/watch.ts";
import { modifyStatus } from "../harness/writes.ts";
import {
  DESIRED_ANNOTATION,
  findNewSet,
  MAX_ANNOTATION,
  newSet as makeSet,
  nextRevision,
  type OwnedSet,
  REVISION_ANNOTATION,
  replicasOf,
  revisionOf,
  type SetAnnotations,
  setAnnotations,
  setsBeyondHistoryLimit,
} from "./replica-sets.ts";
import { planRollout, rolloutLimits } from "./rollout.ts";
import { deadlineInMs, deploymentStatus, type ObservedDeployment } from "./status.ts";

const NAME = "deployment-controller";
const RESOURCE = "deployments.apps";
const SETS_RESOURCE = "replicasets.apps";

/** Rolls out a Deployment. The "new set" is the ReplicaSet with its current template; all others are old sets. */
export function deploymentController(context: ControllerContext): Controller {
  const { registry, clock } = context;

  async function reconcile({ namespace, name: deploymentName }: ObjectKey): Promise<number | undefined> {
    const deployment = registry.get(RESOURCE, namespace, deploymentName);
    if (!deployment) return undefined;
    const claimed = (await claimChildren(registry, SETS_RESOURCE, deployment, deployment.spec?.selector)) as OwnedSet[];
    const origin = isDeleting(deployment) ? "known" : await rollOut(context, deployment, claimed);
    const sets = registry.list(SETS_RESOURCE, { namespace }).filter((set) => isControlledBy(set, deployment));
    const newSet = findNewSet(deployment, sets);
    if (newSet && !isDeleting(deployment)) await syncRevisionAnnotation(context, deployment, newSet);
    const written = await writeStatus(context, deployment, { newSet, sets, origin, now: clock.now() });
    await trimHistory(context, deployment, sets, newSet);
    return written && deadlineInMs(written, clock.now());
  }

  return {
    name: NAME,
    watches: [watchSelf(RESOURCE), watchOwned(SETS_RESOURCE, "Deployment"), watchLastPods],
    reconcile,
  };
}

/**
 * The strategy Recreate waits until the old pods are gone. The last one's deletion does not change their ReplicaSet,
 * which is already scaled to 0, so the pods themselves are watched.
 */
const watchLastPods: Watch = watch("pods", ({ type, object }, registry) => {
  const owner = type === "DELETED" ? controllerOf(object) : undefined;
  if (owner?.kind !== "ReplicaSet") return [];
  const { namespace = "" } = object.metadata;
  const set = registry.get(SETS_RESOURCE, namespace, owner.name);
  const deployment = set && controllerOf(set);
  return deployment ? [`${namespace}/${deployment.name}`] : [];
});

/**
 * Ensures that there is a new ReplicaSet and takes the next step of the rollout. Returns where the new set came from:
 * `created` if there was none, `found` if an old set became the new one (a rollback), or else `known`.
 */
async function rollOut(context: ControllerContext, deployment: Stored<Deployment>, sets: readonly OwnedSet[]) {
  const { registry } = context;
  const found = findNewSet(deployment, sets);
  const oldSets = sets.filter((set) => set !== found);
  const annotations = annotationsFor(deployment, oldSets);
  const isPaused = deployment.spec?.paused === true;
  const newSet = found
    ? await updateNewSet(context, deployment, found, annotations)
    : isPaused
      ? undefined
      : await createSet();
  const { namespace = "" } = deployment.metadata;
  const oldUids = new Set(oldSets.map(({ metadata }) => metadata.uid));
  const hasOldPods = registry.list("pods", { namespace }).some((pod) => oldUids.has(controllerOf(pod)?.uid ?? ""));
  for (const [set, replicas] of planRollout({ deployment, newSet, oldSets, hasOldPods }))
    await scaleSet(context, deployment, set, replicas, annotations);
  if (!found) return "created";
  return found !== newSet && revisionOf(found) !== (newSet ? revisionOf(newSet) : 0n) ? "found" : "known";

  async function createSet(): Promise<OwnedSet> {
    const empty = makeSet(deployment, 0, annotations);
    try {
      return await registry.create(SETS_RESOURCE, empty);
    } catch (error) {
      if (isStatus(error, "AlreadyExists")) await countCollision(context, deployment);
      throw error;
    }
  }
}

const annotationsFor = (deployment: Stored<Deployment>, oldSets: readonly OwnedSet[]): SetAnnotations => ({
  revision: nextRevision(oldSets),
  desired: replicasOf(deployment),
  max: replicasOf(deployment) + rolloutLimits(deployment).surge,
});

/** A different template has the same hash. This counter changes the hash of the next attempt. */
const countCollision = ({ registry }: ControllerContext, deployment: Stored<Deployment>) =>
  modifyStatus(registry, RESOURCE, deployment, (draft) => {
    draft.status = { ...draft.status, collisionCount: (draft.status?.collisionCount ?? 0) + 1 };
  });

/** Updates the new set's revision and settings, but not its replica annotations: those show a change of scale. */
async function updateNewSet(
  { registry }: ControllerContext,
  deployment: Stored<Deployment>,
  set: OwnedSet,
  annotations: SetAnnotations,
): Promise<OwnedSet> {
  const { namespace = "", name: setName } = set.metadata;
  const present = set.metadata.annotations ?? {};
  const desired = Number(present[DESIRED_ANNOTATION] ?? annotations.desired);
  const max = Number(present[MAX_ANNOTATION] ?? annotations.max);
  const wanted = setAnnotations(deployment, present, { ...annotations, desired, max });
  const minReadySeconds = deployment.spec?.minReadySeconds ?? 0;
  if (jsonEqual(wanted, set.metadata.annotations) && (set.spec?.minReadySeconds ?? 0) === minReadySeconds) return set;
  const updated = await registry.modify(SETS_RESOURCE, namespace, setName, ({ metadata, spec }) => {
    metadata!.annotations = wanted;
    spec!.minReadySeconds = minReadySeconds;
  });
  return updated ?? set;
}

async function scaleSet(
  { registry, record }: ControllerContext,
  deployment: Stored<Deployment>,
  set: OwnedSet,
  replicas: number,
  { desired, max }: SetAnnotations,
): Promise<void> {
  const before = replicasOf(set);
  await registry.modify(SETS_RESOURCE, set.metadata.namespace ?? "", set.metadata.name, ({ metadata, spec }) => {
    const scale = { [DESIRED_ANNOTATION]: String(desired), [MAX_ANNOTATION]: String(max) };
    metadata!.annotations = { ...metadata?.annotations, ...scale };
    spec!.replicas = replicas;
  });
  if (before === replicas) return;
  const direction = replicas > before ? "up" : "down";
  const message = `Scaled ${direction} replica set ${set.metadata.name} from ${before} to ${replicas}`;
  record(deployment, "Normal", "ScalingReplicaSet", message, NAME);
}

/** Copies the revision of the new set to the Deployment. `kubectl rollout history` shows it. */
async function syncRevisionAnnotation(
  { registry }: ControllerContext,
  { metadata }: Stored<Deployment>,
  newSet: OwnedSet,
): Promise<void> {
  const revision = newSet.metadata.annotations?.[REVISION_ANNOTATION];
  if (!revision || metadata.annotations?.[REVISION_ANNOTATION] === revision) return;
  await modifyStatus(registry, RESOURCE, { metadata }, (draft) => {
    draft.metadata!.annotations = { ...draft.metadata?.annotations, [REVISION_ANNOTATION]: revision };
  });
}

async function writeStatus(
  { registry }: ControllerContext,
  deployment: Stored<Deployment>,
  observed: Omit<ObservedDeployment, "deployment">,
) {
  const { generation } = deployment.metadata;
  return modifyStatus(registry, RESOURCE, deployment, (draft) => {
    const reconciled = { ...draft, spec: deployment.spec, metadata: { ...draft.metadata, generation } };
    draft.status = deploymentStatus({ ...observed, deployment: reconciled });
  });
}

async function trimHistory(
  { registry }: ControllerContext,
  { spec, metadata }: Stored<Deployment>,
  sets: readonly OwnedSet[],
  newSet: OwnedSet | undefined,
) {
  const oldSets = sets.filter((set) => set !== newSet && !isDeleting(set));
  const surplus = setsBeyondHistoryLimit(oldSets, spec?.revisionHistoryLimit ?? 10);
  await Promise.all(surplus.map((set) => registry.delete(SETS_RESOURCE, metadata.namespace ?? "", set.metadata.name)));
}
