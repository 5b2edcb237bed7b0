/** Enlarges PVCs, since a StatefulSet's claim template can't change. That includes those that it creates later. */
import { messageOf } from "@coracle/base";
import { type KubeClient, nameOf, quantity, resources } from "@coracle/kube";
import { normal, warning } from "../core/actions.ts";
import { FIELD_MANAGER } from "../core/field-owners.ts";
import { isNumbered } from "../core/members.ts";
import type { Reporter } from "./perform.ts";

/** `sizes` are by the PVCs' name without the ordinal. No PVC is made smaller. */
export async function enlargeVolumes(
  kube: KubeClient,
  report: Reporter,
  sizes: readonly (readonly [string, string])[],
): Promise<void> {
  if (sizes.length === 0) return;
  for (const claim of (await kube.list(resources.persistentVolumeClaims)).items) {
    const name = nameOf(claim);
    const [, storage] = sizes.find(([prefix]) => isNumbered(prefix, name)) ?? [];
    const present = claim.spec?.resources?.requests?.storage;
    if (claim.status?.phase !== "Bound" || quantity(storage) <= quantity(present)) continue;
    const patch = { spec: { resources: { requests: { storage } } } };
    const event = await kube.patch(resources.persistentVolumeClaims, name, patch, { fieldManager: FIELD_MANAGER }).then(
      () => normal("Enlarging", `${name} now requests ${storage} instead of ${present}.`),
      (error: unknown) =>
        warning(
          "NotEnlarged",
          `${name} stays at ${present}. Check that its StorageClass has allowVolumeExpansion. ${messageOf(error)}`,
        ),
    );
    await report({ ...claim, apiVersion: "v1", kind: "PersistentVolumeClaim" }, event);
  }
}
