/** Applies the reclaim policy of a PersistentVolume whose claim is gone. */
import type { Controller, ControllerContext } from "../harness/controller.ts";
import { isDeleting } from "../harness/owners.ts";
import { type ObjectKey, watch, watchSelf } from "../harness/watch.ts";
import { patchStatus, syncFinalizer } from "../harness/writes.ts";
import { PROVISIONED_BY, type Volume } from "./binding.ts";
import { PROVISIONER } from "./classes.ts";
import { pathOf, removeFolder } from "./folders.ts";

const NAME = "persistentvolume-controller";
const RESOURCE = "persistentvolumes";
const PROTECTION = "kubernetes.io/pv-protection";

export type ReclaimAction = "keep" | "available" | "release" | "remove" | "unprotect";

/** `claimExists` tells whether the claim to which the volume refers still exists. */
function decideReclaimAction(volume: Volume, claimExists: boolean): ReclaimAction {
  const isClaimed = volume.spec?.claimRef?.uid !== undefined && claimExists;
  if (isClaimed) return "keep";
  if (isDeleting(volume)) return volume.metadata.finalizers?.includes(PROTECTION) ? "unprotect" : "keep";
  if (!volume.spec?.claimRef?.uid) return volume.status?.phase === "Available" ? "keep" : "available";
  if (volume.spec.persistentVolumeReclaimPolicy === "Delete") return "remove";
  return volume.status?.phase === "Released" ? "keep" : "release";
}

export function volumeController(context: ControllerContext): Controller {
  const { registry, options } = context;

  async function removeData(volume: Volume): Promise<void> {
    const path = pathOf(options.volumesDir, volume);
    if (path && volume.metadata.annotations?.[PROVISIONED_BY]) await removeFolder(options.volumesDir, path);
  }

  const actions: Readonly<Record<ReclaimAction, (volume: Volume) => Promise<unknown>>> = {
    keep: async () => undefined,
    available: (volume) => patchStatus(registry, RESOURCE, volume, { phase: "Available" }),
    release: (volume) => patchStatus(registry, RESOURCE, volume, { phase: "Released" }),
    /** The policy also holds for a volume that was deleted before its claim (KEP-2644). */
    async unprotect(volume) {
      const { metadata, spec } = volume;
      const isOurs = metadata.annotations?.[PROVISIONED_BY] === PROVISIONER;
      if (isOurs && spec?.claimRef?.uid && spec.persistentVolumeReclaimPolicy === "Delete") await removeData(volume);
      await syncFinalizer(registry, RESOURCE, volume, PROTECTION);
    },
    /**
     * Remove the data first. After a crash in between, the volume object remains and is removed later; the other order
     * could leave data behind.
     */
    async remove(volume) {
      await removeData(volume);
      await registry.delete(RESOURCE, "", volume.metadata.name);
    },
  };

  async function reconcile({ name: volumeName }: ObjectKey): Promise<undefined> {
    const volume = registry.get(RESOURCE, "", volumeName);
    if (!volume) return undefined;
    const { namespace = "", name: claimName = "", uid } = volume.spec?.claimRef ?? {};
    const claim = registry.get("persistentvolumeclaims", namespace, claimName);
    await actions[decideReclaimAction(volume, claim?.metadata.uid === uid)](volume);
    return undefined;
  }

  return {
    name: NAME,
    watches: [
      watchSelf(RESOURCE),
      watch("persistentvolumeclaims", ({ type, object }) =>
        type === "DELETED" && object.spec?.volumeName ? [`/${object.spec.volumeName}`] : [],
      ),
    ],
    reconcile,
  };
}
