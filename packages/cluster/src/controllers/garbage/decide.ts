/** The garbage collector's decision about one object, from its owner references and finalizers. */
import type { OwnerReference } from "kubernetes-types/meta/v1.js";
import type { ApiObject } from "../../machinery/types.ts";

export const FOREGROUND_FINALIZER = "foregroundDeletion";
export const ORPHAN_FINALIZER = "orphan";

/**
 * The state of an owner: it exists; it is gone; it is waiting for its dependents to be deleted first; or its kind is
 * not served here, so nothing is known about it.
 */
export type OwnerState = "present" | "gone" | "waiting" | "unknown";

export type GcAction =
  | { readonly do: "keep" }
  | { readonly do: "delete"; readonly propagationPolicy: "Foreground" | "Background" }
  /** Some owners are gone, but others remain. */
  | { readonly do: "drop-owners"; readonly uids: ReadonlySet<string> };

export interface ObservedOwner {
  readonly reference: OwnerReference;
  readonly state: OwnerState;
}

/** Decides what happens to an object with these owners. It is deleted when its last owner is. */
export function decideGcAction(owners: readonly ObservedOwner[], hasDependents: boolean): GcAction {
  const inState = (...states: readonly OwnerState[]) => owners.filter(({ state }) => states.includes(state));
  const leaving = inState("gone", "waiting");
  if (leaving.length === 0) return { do: "keep" };
  if (leaving.length < owners.length)
    return { do: "drop-owners", uids: new Set(leaving.map(({ reference }) => reference.uid)) };
  const isAwaited = inState("waiting").length > 0;
  return { do: "delete", propagationPolicy: isAwaited && hasDependents ? "Foreground" : "Background" };
}

const hasFinalizer = ({ metadata }: ApiObject, finalizer: string) =>
  metadata?.deletionTimestamp !== undefined && (metadata.finalizers ?? []).includes(finalizer);

/** Whether the object's deletion waits until its blocking dependents are gone. */
export const isDeletingInForeground = (object: ApiObject) => hasFinalizer(object, FOREGROUND_FINALIZER);

/** Whether the object's deletion waits until its dependents no longer refer to it. */
export const isOrphaning = (object: ApiObject) => hasFinalizer(object, ORPHAN_FINALIZER);

export const blocksOwnerDeletion = (dependent: ApiObject, ownerUid: string) =>
  (dependent.metadata?.ownerReferences ?? []).some(
    ({ uid, blockOwnerDeletion }) => uid === ownerUid && blockOwnerDeletion,
  );
