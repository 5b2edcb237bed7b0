/** The default StorageClass, and the controller that creates it. */

import type { StorageClass } from "kubernetes-types/storage/v1.js";
import { DEFAULT_CLASS_ANNOTATION } from "../../machinery/kinds/persistent-volume-claim.ts";
import type { Controller, ControllerContext } from "../harness/controller.ts";
import { watchOnce } from "../harness/watch.ts";

export const PROVISIONER = "coracle.dev/local";
export const DEFAULT_CLASS_NAME = "standard";

/**
 * The default class of claims. It binds at once instead of waiting for the first consumer: all nodes of this cluster
 * are on this machine, so waiting would not lead to a better choice.
 */
const standardClass: StorageClass = {
  apiVersion: "storage.k8s.io/v1",
  kind: "StorageClass",
  metadata: { name: DEFAULT_CLASS_NAME, annotations: { [DEFAULT_CLASS_ANNOTATION]: "true" } },
  provisioner: PROVISIONER,
  reclaimPolicy: "Delete",
  volumeBindingMode: "Immediate",
  allowVolumeExpansion: true,
};

/** Ensures that there is a default StorageClass: creates `standard` if the cluster has no classes at all. */
export function storageClassController({ registry }: ControllerContext): Controller {
  const resource = "storageclasses.storage.k8s.io";
  return {
    name: "storageclass-controller",
    watches: [watchOnce(`/${DEFAULT_CLASS_NAME}`)],
    async reconcile() {
      if (registry.list(resource).length === 0) await registry.create(resource, standardClass);
      return undefined;
    },
  };
}
