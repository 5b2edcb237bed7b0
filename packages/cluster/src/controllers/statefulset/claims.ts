/** The PersistentVolumeClaims of a StatefulSet's pods, and their owners (persistentVolumeClaimRetentionPolicy). */
import type { StatefulSet } from "kubernetes-types/apps/v1.js";
import type { PersistentVolumeClaim, Pod } from "kubernetes-types/core/v1.js";
import type { OwnerReference } from "kubernetes-types/meta/v1.js";
import { isStatus, StatusError } from "../../machinery/errors.ts";
import type { Stored } from "../../machinery/types.ts";
import type { ControllerContext } from "../harness/controller.ts";
import { isDeleting } from "../harness/owners.ts";
import { claimsOf, ordinalOf, ordinalRange, podNameOf } from "./identity.ts";

const COMPONENT = "statefulset-controller";

/** The form of owner references that Kubernetes uses for claims: they neither control nor block deletion. */
const plainReference = ({ apiVersion, kind, metadata }: Stored<object>): OwnerReference => ({
  apiVersion,
  kind,
  name: metadata.name,
  uid: metadata.uid,
});

/**
 * The owner that a claim should have. If it is to be deleted with the set, this is the set. If its pod is surplus and
 * the claim is to be deleted with it, this is the pod. Otherwise there is none.
 */
function claimOwner(set: Stored<StatefulSet>, pod: Stored<Pod> | undefined): OwnerReference | undefined {
  const { whenDeleted, whenScaled } = set.spec?.persistentVolumeClaimRetentionPolicy ?? {};
  const { start, end } = ordinalRange(set);
  const ordinal = pod && ordinalOf(set, pod);
  const isSurplus = ordinal !== undefined && (ordinal < start || ordinal >= end);
  if (pod && isSurplus && whenScaled === "Delete") return plainReference(pod);
  return whenDeleted === "Delete" ? plainReference(set) : undefined;
}

/**
 * Creates the missing claims of an ordinal. A claim that is being deleted blocks the creation of its pod. Otherwise the
 * new pod would use the old data and delay the deletion, and then lose the data in the end.
 */
export async function createClaims(
  context: ControllerContext,
  set: Stored<StatefulSet>,
  ordinal: number,
): Promise<void> {
  for (const claim of claimsOf(set, ordinal)) await createClaim(context, set, claim, podNameOf(set, ordinal));
}

async function createClaim(
  { registry, record }: ControllerContext,
  set: Stored<StatefulSet>,
  claim: PersistentVolumeClaim,
  podName: string,
): Promise<void> {
  const { name = "", namespace = "" } = claim.metadata ?? {};
  const pod = `Pod ${podName} in StatefulSet ${set.metadata.name}`;
  const present = registry.get("persistentvolumeclaims", namespace, name);
  if (present && !isDeleting(present)) return;
  try {
    if (present) throw new StatusError("Conflict", `pvc ${name} is being deleted`);
    await registry.create("persistentvolumeclaims", claim);
    record(set, "Normal", "SuccessfulCreate", `Create Claim ${name} ${pod} success`, COMPONENT);
  } catch (error) {
    if (isStatus(error, "AlreadyExists")) return;
    const message = `Create Claim ${name} for ${pod} failed error: ${(error as Error).message}`;
    record(set, "Warning", "FailedCreate", message, COMPONENT);
    throw error;
  }
}

/** Corrects the owner references of a pod's claims. References to other owners stay. */
export async function alignClaimOwners({ registry }: ControllerContext, set: Stored<StatefulSet>, pod: Stored<Pod>) {
  const owner = claimOwner(set, pod);
  const ours = new Set([set.metadata.uid, pod.metadata.uid]);
  const ordinal = ordinalOf(set, pod) ?? 0;
  for (const { metadata } of claimsOf(set, ordinal)) {
    await registry.modify("persistentvolumeclaims", metadata?.namespace ?? "", metadata?.name ?? "", (claim) => {
      const before = claim.metadata?.ownerReferences ?? [];
      const others = before.filter(({ uid }) => !ours.has(uid));
      if (before.length === 0 && !owner) return false;
      // The garbage collector may just have orphaned the claim. With its owner back, it would be deleted after all.
      if (owner && isDeleted(registry, set)) return false;
      claim.metadata!.ownerReferences = owner ? [...others, owner] : others;
      return undefined;
    });
  }
}

/** Reads the set again, since its deletion may have begun during this reconciliation. */
function isDeleted(registry: ControllerContext["registry"], { metadata }: Stored<StatefulSet>): boolean {
  const current = registry.get("statefulsets.apps", metadata.namespace ?? "", metadata.name);
  return current?.metadata.uid !== metadata.uid || isDeleting(current);
}
