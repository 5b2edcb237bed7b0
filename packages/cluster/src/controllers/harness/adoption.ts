/** Adoption and release of objects by label selector, as when a ReplicaSet adopts pods. */

import type { LabelSelector } from "kubernetes-types/meta/v1.js";
import type { Registry, ResourceName, Stored, WithMetadata } from "../../machinery/types.ts";
import { controllerOf, controllerReference, isControlledBy, isDeleting } from "./owners.ts";
import { selects } from "./selectors.ts";

export interface Ownership<T> {
  /** Objects that the owner controls and selects. */
  readonly owned: readonly Stored<T>[];
  /** Objects that are selected and have no controller. The owner should adopt them. */
  readonly adopt: readonly Stored<T>[];
  /** Objects that the owner controls but no longer selects. The owner should release them. */
  readonly release: readonly Stored<T>[];
}

/**
 * Sorts the candidates by what their owner should do with them. An owner that is being deleted neither adopts nor
 * releases anything.
 */
function classifyByOwnership<T extends WithMetadata>(
  owner: Stored<WithMetadata>,
  selector: LabelSelector | undefined,
  candidates: readonly Stored<T>[],
): Ownership<T> {
  const owned: Stored<T>[] = [];
  const adopt: Stored<T>[] = [];
  const release: Stored<T>[] = [];
  const isOwnerDeleting = isDeleting(owner);
  for (const candidate of candidates) {
    const isSelected = selects(selector, candidate.metadata.labels);
    if (isControlledBy(candidate, owner)) (isSelected || isOwnerDeleting ? owned : release).push(candidate);
    else if (isSelected && !controllerOf(candidate) && !isDeleting(candidate) && !isOwnerDeleting)
      adopt.push(candidate);
  }
  return { owned, adopt, release };
}

/**
 * Adopts and releases children according to the selector. Returns those that the owner now controls. This allows a new
 * owner to take over running pods after `kubectl delete --cascade=orphan`, and a pod to leave its set when its labels
 * change.
 */
export async function claimChildren<R extends ResourceName>(
  registry: Registry,
  resource: R,
  owner: Stored<WithMetadata>,
  selector: LabelSelector | undefined,
  accepts: (child: WithMetadata) => boolean = () => true,
): Promise<readonly Stored<WithMetadata>[]> {
  const namespace = owner.metadata.namespace ?? "";
  const candidates = registry.list<string>(resource, { namespace }).filter(accepts) as Stored<WithMetadata>[];
  const { owned, adopt, release } = classifyByOwnership(owner, selector, candidates);
  const setOwners = (child: Stored<WithMetadata>, isOwned: boolean) =>
    registry.modify<string>(resource, namespace, child.metadata.name, (draft) => {
      if (draft.metadata?.uid !== child.metadata.uid) return false;
      const others = (draft.metadata?.ownerReferences ?? []).filter(({ uid }) => uid !== owner.metadata.uid);
      draft.metadata.ownerReferences = isOwned ? [...others, controllerReference(owner)] : others;
      return undefined;
    });
  await Promise.all(release.map((child) => setOwners(child, false)));
  const adopted = await Promise.all(adopt.map((child) => setOwners(child, true)));
  return [...owned, ...adopted.filter((child) => child !== undefined)] as Stored<WithMetadata>[];
}
