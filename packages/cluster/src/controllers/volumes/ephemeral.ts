/** Creates the claims of ephemeral volumes. They belong to their pod and are deleted with it. */
import type { Pod, Volume } from "kubernetes-types/core/v1.js";
import type { Stored } from "../../machinery/types.ts";
import type { Controller, ControllerContext } from "../harness/controller.ts";
import { controllerReference, isControlledBy, isDeleting } from "../harness/owners.ts";
import { keyOf, type ObjectKey, watch } from "../harness/watch.ts";

const NAME = "ephemeral-volume-controller";
const RESOURCE = "persistentvolumeclaims";

const ephemeralOf = ({ spec }: Pod): Volume[] => (spec?.volumes ?? []).filter(({ ephemeral }) => ephemeral);

export function ephemeralVolumeController({ registry, record }: ControllerContext): Controller {
  async function reconcile({ namespace, name: podName }: ObjectKey): Promise<undefined> {
    const pod = registry.get("pods", namespace, podName);
    if (!pod || isDeleting(pod)) return;
    for (const volume of ephemeralOf(pod)) await provide(pod, volume);
  }

  async function provide(pod: Stored<Pod>, { name: volumeName, ephemeral }: Volume): Promise<void> {
    const { namespace = "" } = pod.metadata;
    const claimName = `${pod.metadata.name}-${volumeName}`;
    const present = registry.get(RESOURCE, namespace, claimName);
    if (present && isControlledBy(present, pod)) return;
    if (present) {
      const message = `PVC ${namespace}/${claimName} was not created for pod ${namespace}/${pod.metadata.name} (pod is not owner)`;
      record(pod, "Warning", "FailedBinding", message, NAME);
      return;
    }
    const { metadata, spec } = ephemeral?.volumeClaimTemplate ?? { spec: {} };
    const owned = { ...metadata, name: claimName, namespace, ownerReferences: [controllerReference(pod)] };
    await registry.create(RESOURCE, { apiVersion: "v1", kind: "PersistentVolumeClaim", metadata: owned, spec });
  }

  const podsThatNeed = ({ namespace = "", name: claimName }: { namespace?: string; name: string }) =>
    registry
      .list("pods", { namespace })
      .filter((pod) => ephemeralOf(pod).some(({ name }) => `${pod.metadata.name}-${name}` === claimName))
      .map(keyOf);

  return {
    name: NAME,
    watches: [
      watch("pods", ({ type, object }) =>
        type !== "DELETED" && ephemeralOf(object).length > 0 ? [keyOf(object)] : [],
      ),
      // The claim of an earlier pod of the same name may have been in the way.
      watch(RESOURCE, ({ type, object: { metadata } }) => (type === "DELETED" ? podsThatNeed(metadata) : [])),
    ],
    reconcile,
  };
}
