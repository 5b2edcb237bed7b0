/** What PersistentVolumes and the claims on them share. */
import type { PersistentVolume, PersistentVolumeClaim } from "kubernetes-types/core/v1.js";
import { UNSET } from "../print/columns.ts";
import { compareQuantities, isQuantity } from "../quantity.ts";
import type { ApiObject } from "../types.ts";
import { type FieldError, invalid, notSupported, required } from "../validation/field-error.ts";
import { notNegativeQuantity } from "../validation/rules.ts";

/** The finalizer is Kubernetes' storage-object-in-use protection. A controller removes it. */
export function initVolume(object: ApiObject, finalizer: string): void {
  object.status = { phase: "Pending" };
  const finalizers = object.metadata!.finalizers ?? [];
  object.metadata!.finalizers = finalizers.includes(finalizer) ? finalizers : [...finalizers, finalizer];
}

const accessModes = ["ReadOnlyMany", "ReadWriteMany", "ReadWriteOnce", "ReadWriteOncePod"];

export const validateAccessModes = (path: string, modes: unknown): FieldError[] =>
  Array.isArray(modes) && modes.length > 0
    ? modes.filter((mode) => !accessModes.includes(mode)).map((mode) => notSupported(path, mode, accessModes))
    : [required(path, "at least 1 access mode is required")];

export const positiveQuantity = (field: string, amount: unknown): FieldError[] =>
  isQuantity(amount) && compareQuantities(amount as string, 0) <= 0
    ? [invalid(field, amount, "must be greater than zero")]
    : notNegativeQuantity(field, amount);

export const phaseOf = ({ metadata, status }: PersistentVolume | PersistentVolumeClaim): string =>
  metadata?.deletionTimestamp ? "Terminating" : (status?.phase ?? "");

const FORMER_CLASS = "volume.beta.kubernetes.io/storage-class";

export const classOf = ({ metadata, spec }: PersistentVolume | PersistentVolumeClaim): string =>
  metadata?.annotations?.[FORMER_CLASS] ?? spec?.storageClassName ?? "";

/** The types of some Kubernetes releases lack this field. */
export const attributesClassOf = (spec: object | undefined): string =>
  (spec as { volumeAttributesClassName?: string } | undefined)?.volumeAttributesClassName ?? UNSET;
