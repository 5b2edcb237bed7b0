/** Operations on StatefulSets, Deployments and PersistentVolumeClaims, shared by faults and scenarios. */

import { ifFound, type KubeClient, type Resource, resources } from "@coracle/kube";
import { claimsOfPod, deleteClaims as deleteOwnClaims } from "@coracle/kube/members";
import type { Deployment, StatefulSet } from "kubernetes-types/apps/v1.js";
import type { Pod } from "kubernetes-types/core/v1.js";
import { DrillError } from "./errors.ts";
import type { UndoRecorder } from "./undo-step.ts";

export interface WorkloadContext {
  readonly kube: KubeClient;
  readonly namespace: string;
  waitFor(what: string, condition: () => boolean | Promise<boolean>): Promise<void>;
}

export interface Workload {
  /** As `kind/name`. */
  readonly title: string;
  readonly uid?: string | undefined;
  /** How many replicas it had when it was found. */
  readonly replicas: number;
  scaleTo(replicas: number): Promise<void>;
  /** Begins a rolling restart, as `kubectl rollout restart` does. */
  restart(): Promise<void>;
  /** Waits until its controller has done all that was asked. */
  rolledOut(what: string): Promise<void>;
}

const KINDS: Readonly<Record<string, Resource<StatefulSet | Deployment>>> = {
  statefulset: resources.statefulSets,
  deployment: resources.deployments,
};

export { ifFound, ignoreExisting } from "@coracle/kube";

/** Finds a StatefulSet or Deployment. Rejects with `impossible` if there is none. */
export async function findWorkload({ kube, namespace, waitFor }: WorkloadContext, name: string): Promise<Workload> {
  for (const [kind, type] of Object.entries(KINDS)) {
    const current = () => kube.get(type, name, { namespace });
    const patch = async (spec: object): Promise<void> => void (await kube.patch(type, name, { spec }, { namespace }));
    const found = await current().catch(ifFound);
    if (!found) continue;
    const stamp = () => ({ "kubectl.kubernetes.io/restartedAt": new Date().toISOString() });
    return {
      title: `${kind}/${name}`,
      uid: found.metadata?.uid,
      replicas: found.spec?.replicas ?? 1,
      scaleTo: (replicas) => patch({ replicas }),
      restart: () => patch({ template: { metadata: { annotations: stamp() } } }),
      rolledOut: (what) => waitFor(what, async () => isRolledOut(await current())),
    };
  }
  throw new DrillError("impossible", `${name} is not running here`);
}

/** Call this before a fault scales a workload through these `steps`. Returns the function that scales it back. */
export function prepareScaling(
  { namespace, recordUndo }: UndoRecorder & { readonly namespace: string },
  name: string,
  { uid, replicas, scaleTo }: Workload,
  steps: readonly number[],
): () => Promise<void> {
  const during = steps.filter((step) => step !== replicas);
  const forget = recordUndo?.({ kind: "replicas", namespace, name, uid, replicas, during });
  return () => scaleTo(replicas).then(forget);
}

/** Whether the controller has finished everything that the object asks for. */
export function isRolledOut({ metadata, spec, status }: StatefulSet | Deployment): boolean {
  const wanted = spec?.replicas ?? 1;
  return (
    status?.observedGeneration === metadata?.generation &&
    (status?.replicas ?? 0) === wanted &&
    (status?.readyReplicas ?? 0) === wanted &&
    (status?.updatedReplicas ?? 0) === wanted
  );
}

/**
 * Deletes a pod's PersistentVolumeClaims, which disappear once the pod is gone. `renewed` waits for the new ones.
 * Rejects with `impossible` if the pod has none, or no StatefulSet would make them again.
 */
export async function deleteClaims(
  context: WorkloadContext,
  pod: Pod,
  isWiped: (claim: string) => boolean = () => true,
): Promise<{ readonly names: readonly string[]; renewed(): Promise<void> }> {
  if (!claimsOfPod(pod).some((name) => isWiped(name)))
    throw new DrillError("impossible", `${pod.metadata?.name} has no claim from a volumeClaimTemplate`);
  return deleteOwnClaims(context, pod, isWiped);
}
