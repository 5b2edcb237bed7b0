/** Finds the desired number of replicas of the workload that owns a pod. */
import { lookup } from "@coracle/base";
import type { OwnerReference } from "kubernetes-types/meta/v1.js";
import type { Registry, ResourceName } from "../../machinery/types.ts";
import { controllerOf } from "./owners.ts";

/** The kinds whose `spec.replicas` is the number of pods. */
export const scalableResources: Readonly<Record<string, ResourceName>> = {
  StatefulSet: "statefulsets.apps",
  Deployment: "deployments.apps",
  ReplicaSet: "replicasets.apps",
};

export interface Scale {
  readonly uid: string;
  readonly replicas: number;
}

/**
 * The scale of a pod's controller. If a ReplicaSet belongs to a Deployment, this is the Deployment's scale. Undefined
 * if there is none.
 */
export function scaleOf(registry: Registry, owner: OwnerReference, namespace: string): Scale | undefined {
  const resource = lookup(scalableResources, owner.kind);
  const object = resource && registry.get<string>(resource, namespace, owner.name);
  if (!object || object.metadata.uid !== owner.uid) return undefined;
  const parent = controllerOf(object);
  const parentScale = parent && scaleOf(registry, parent, namespace);
  return parentScale ?? { uid: owner.uid, replicas: object.spec?.replicas ?? 1 };
}
