/** Decides what a deletion does to an object. Pure. */

import { jsonClone } from "../json.ts";
import { conflict } from "../resources/errors.ts";
import type { ResourceInfo } from "../resources/resource-info.ts";
import { timestamp } from "../time.ts";
import type { ApiObject, DeleteOptions, StoredObject } from "../types.ts";

export type Deletion =
  /** The object is removed at once. */
  | { readonly kind: "drop" }
  /** The object gets a deletionTimestamp, and stays until its finalizers are gone and the kubelet has ended it. */
  | { readonly kind: "mark"; readonly object: ApiObject }
  /** The object is already marked. */
  | { readonly kind: "none" };

const FOREGROUND_FINALIZER = "foregroundDeletion";
const ORPHAN_FINALIZER = "orphan";

export function checkPreconditions(
  resource: Pick<ResourceInfo, "group" | "plural">,
  object: StoredObject,
  options: DeleteOptions,
): void {
  const { uid, resourceVersion } = options.preconditions ?? {};
  const { metadata } = object;
  if (uid !== undefined && uid !== metadata.uid)
    throw conflict(
      resource,
      metadata.name,
      `Precondition failed: UID in precondition: ${uid}, UID in object meta: ${metadata.uid}`,
    );
  if (resourceVersion !== undefined && resourceVersion !== metadata.resourceVersion)
    throw conflict(
      resource,
      metadata.name,
      `Precondition failed: ResourceVersion in precondition: ${resourceVersion}, ResourceVersion in object meta: ${metadata.resourceVersion}`,
    );
}

/** Whether an object with a deletionTimestamp has no finalizers or grace period left, and can be removed. */
export function isReadyForRemoval(resource: ResourceInfo, object: ApiObject): boolean {
  const { deletionTimestamp, deletionGracePeriodSeconds, finalizers } = object.metadata ?? {};
  if (!deletionTimestamp || finalizers?.length || (deletionGracePeriodSeconds ?? 0) > 0) return false;
  return !resource.strategy.deletion?.isBlocked?.(object);
}

export function decideDeletion(
  resource: ResourceInfo,
  object: StoredObject,
  options: DeleteOptions & { readonly finalizers?: readonly string[] },
  now: number,
): Deletion {
  const { deletion: rules = {} } = resource.strategy;
  const graceSeconds = rules.graceSeconds?.(object, options.gracePeriodSeconds) ?? 0;
  const finalizers = [...new Set([...deletionFinalizers(resource, object, options), ...(options.finalizers ?? [])])];
  const isBlocked = graceSeconds > 0 || finalizers.length > 0 || rules.isBlocked?.(object);
  if (!isBlocked) return { kind: "drop" };
  const { deletionTimestamp, deletionGracePeriodSeconds = 0 } = object.metadata;
  const isGraceShorter = graceSeconds < deletionGracePeriodSeconds;
  const hasSameFinalizers = finalizers.join() === (object.metadata.finalizers ?? []).join();
  if (deletionTimestamp && !isGraceShorter && hasSameFinalizers) return { kind: "none" };
  const draft = jsonClone<ApiObject>(object);
  setFinalizers(draft, finalizers);
  if (!deletionTimestamp || isGraceShorter) {
    mark(draft, graceSeconds, now);
    rules.begin?.(draft);
  }
  return { kind: "mark", object: draft };
}

function mark(draft: ApiObject, graceSeconds: number, now: number): void {
  const metadata = draft.metadata!;
  metadata.deletionTimestamp = timestamp(now + graceSeconds * 1000);
  metadata.deletionGracePeriodSeconds = graceSeconds;
  if (metadata.generation) metadata.generation += 1;
}

function setFinalizers(draft: ApiObject, finalizers: readonly string[]): void {
  if (finalizers.length > 0) draft.metadata!.finalizers = [...finalizers];
  else delete draft.metadata!.finalizers;
}

function deletionFinalizers(resource: ResourceInfo, object: ApiObject, options: DeleteOptions): string[] {
  const others = (object.metadata?.finalizers ?? []).filter((name) => !policyFinalizers.includes(name));
  const policy = options.propagationPolicy ?? inheritedPolicy(object) ?? resource.strategy.propagation;
  if (policy === "Foreground") return [...others, FOREGROUND_FINALIZER];
  if (policy === "Orphan") return [...others, ORPHAN_FINALIZER];
  return others;
}

const policyFinalizers = [FOREGROUND_FINALIZER, ORPHAN_FINALIZER];

/** If the request names no policy, the object's finalizers determine it. */
function inheritedPolicy(object: ApiObject): DeleteOptions["propagationPolicy"] {
  const finalizers = object.metadata?.finalizers ?? [];
  if (finalizers.includes(ORPHAN_FINALIZER)) return "Orphan";
  return finalizers.includes(FOREGROUND_FINALIZER) ? "Foreground" : undefined;
}
