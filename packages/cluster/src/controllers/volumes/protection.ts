/** Protects PersistentVolumeClaims that are in use: a deleted claim stays until no pod uses it. */
import type { PersistentVolumeClaim, Pod } from "kubernetes-types/core/v1.js";
import type { Stored } from "../../machinery/types.ts";
import type { Controller, ControllerContext } from "../harness/controller.ts";
import { isControlledBy, isDeleting } from "../harness/owners.ts";
import { type ObjectKey, watch, watchSelf } from "../harness/watch.ts";
import { syncFinalizer } from "../harness/writes.ts";

const NAME = "pvc-protection-controller";
const FINALIZER = "kubernetes.io/pvc-protection";
const RESOURCE = "persistentvolumeclaims";

const claimNames = ({ metadata, spec }: Pod) =>
  (spec?.volumes ?? []).flatMap((volume) => {
    if (volume.ephemeral) return [`${metadata?.name}-${volume.name}`];
    return volume.persistentVolumeClaim ? [volume.persistentVolumeClaim.claimName] : [];
  });

/**
 * As in Kubernetes, a pod uses its claims from when it is bound to a node until it is gone, even if it ended long ago.
 * Only the claims of its ephemeral volumes are released earlier, once it has shut down.
 */
function uses(pod: Stored<Pod>, claim: Stored<PersistentVolumeClaim>): boolean {
  const { name, deletionTimestamp, deletionGracePeriodSeconds } = pod.metadata;
  const isShutDown = deletionTimestamp !== undefined && deletionGracePeriodSeconds === 0;
  return (
    Boolean(pod.spec?.nodeName) &&
    (pod.spec?.volumes ?? []).some((volume) =>
      volume.ephemeral
        ? !isShutDown && `${name}-${volume.name}` === claim.metadata.name && isControlledBy(claim, pod)
        : volume.persistentVolumeClaim?.claimName === claim.metadata.name,
    )
  );
}

export function claimProtectionController({ registry }: ControllerContext): Controller {
  async function reconcile({ namespace, name: claimName }: ObjectKey): Promise<undefined> {
    const claim = registry.get(RESOURCE, namespace, claimName);
    if (!claim) return undefined;
    const isProtected = claim.metadata.finalizers?.includes(FINALIZER) ?? false;
    // Nothing to do for a live claim with the finalizer, or a deleted one without it.
    if (isDeleting(claim) !== isProtected) return undefined;
    if (isProtected && registry.list("pods", { namespace }).some((pod) => uses(pod, claim))) return undefined;
    await syncFinalizer(registry, RESOURCE, claim, FINALIZER);
    return undefined;
  }

  return {
    name: NAME,
    watches: [
      watchSelf(RESOURCE),
      watch("pods", ({ object }) => claimNames(object).map((claim) => `${object.metadata.namespace}/${claim}`)),
    ],
    reconcile,
  };
}
