/** The Kubernetes kind StorageClass: its defaults, validation and columns in `kubectl get`. */
import type { StorageClass } from "kubernetes-types/storage/v1.js";
import { setDefaults } from "../defaulting.ts";
import { jsonEqual } from "../json.ts";
import { ageColumn, column, printer } from "../print/columns.ts";
import type { Kind } from "../resources/kind.ts";
import type { ApiObject } from "../types.ts";
import { type FieldError, forbidden, required } from "../validation/field-error.ts";
import { immutable, oneOf, qualifiedName } from "../validation/rules.ts";

export const storageClass: Kind = {
  apiVersion: "storage.k8s.io/v1",
  kind: "StorageClass",
  plural: "storageclasses",
  scope: "Cluster",
  shortNames: ["sc"],
  defaults: (object) => setDefaults(object, { reclaimPolicy: "Delete", volumeBindingMode: "Immediate" }),
  validate,
  validateUpdate,
  printer: printer<StorageClass>(
    column("Name", (object) => `${object.metadata?.name}${isDefaultClass(object) ? " (default)" : ""}`),
    column("Provisioner", ({ provisioner }) => provisioner),
    column("ReclaimPolicy", ({ reclaimPolicy }) => reclaimPolicy ?? "Delete"),
    column("VolumeBindingMode", ({ volumeBindingMode }) => volumeBindingMode ?? "Immediate"),
    column("AllowVolumeExpansion", ({ allowVolumeExpansion }) => allowVolumeExpansion ?? false, { type: "boolean" }),
    ageColumn,
  ),
};

function validate(object: ApiObject): FieldError[] {
  return [
    ...(object.provisioner
      ? qualifiedName("provisioner", String(object.provisioner).toLowerCase())
      : [required("provisioner")]),
    ...oneOf("reclaimPolicy", object.reclaimPolicy, ["Delete", "Retain"]),
    ...oneOf("volumeBindingMode", object.volumeBindingMode, ["Immediate", "WaitForFirstConsumer"]),
  ];
}

function validateUpdate(object: ApiObject, old: ApiObject): FieldError[] {
  return [
    ...(jsonEqual(object.parameters, old.parameters)
      ? []
      : [forbidden("parameters", "updates to parameters are forbidden.")]),
    ...(object.provisioner === old.provisioner
      ? []
      : [forbidden("provisioner", "updates to provisioner are forbidden.")]),
    ...immutable("reclaimPolicy", object.reclaimPolicy, old.reclaimPolicy),
    ...immutable("volumeBindingMode", object.volumeBindingMode, old.volumeBindingMode),
  ];
}

const isDefaultClass = ({ metadata }: StorageClass): boolean =>
  metadata?.annotations?.["storageclass.kubernetes.io/is-default-class"] === "true" ||
  metadata?.annotations?.["storageclass.beta.kubernetes.io/is-default-class"] === "true";
