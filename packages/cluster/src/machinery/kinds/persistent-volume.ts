/** The Kubernetes kind PersistentVolume: its defaults, validation and columns in `kubectl get`. */
import { lookup } from "@coracle/base";
import type { PersistentVolume } from "kubernetes-types/core/v1.js";
import { canonicalQuantities, items, setDefaults } from "../defaulting.ts";
import { atomic } from "../merge-schema/merge-schema.ts";
import { nodeTermWarnings } from "../pod-spec/label-warnings.ts";
import { validateNodeSelector } from "../pod-spec/settings-validation.ts";
import { ageColumn, column, formatAccessModes, nameColumn, printer, UNSET, wide } from "../print/columns.ts";
import type { Kind } from "../resources/kind.ts";
import { timestamp } from "../time.ts";
import type { ApiObject } from "../types.ts";
import { type FieldError, forbidden, notSupported, required } from "../validation/field-error.ts";
import { objectName, oneOf, present } from "../validation/rules.ts";
import { attributesClassOf, classOf, initVolume, phaseOf, positiveQuantity, validateAccessModes } from "./volumes.ts";

export const persistentVolume: Kind = {
  apiVersion: "v1",
  kind: "PersistentVolume",
  plural: "persistentvolumes",
  scope: "Cluster",
  shortNames: ["pv"],
  subresources: ["status"],
  mergeSchema: { spec: { fields: { claimRef: atomic, nodeAffinity: { fields: { required: atomic } } } } },
  defaults,
  prepare(volume, { now }, old) {
    if (!old) initVolume(volume, "kubernetes.io/pv-protection");
    if (volume.status?.phase !== old?.status?.phase) volume.status.lastPhaseTransitionTime = timestamp(now);
  },
  validate,
  warnings,
  printer: printer<PersistentVolume>(
    nameColumn,
    column("Capacity", ({ spec }) => String(spec?.capacity?.storage ?? "")),
    column("Access Modes", ({ spec }) => formatAccessModes(spec?.accessModes)),
    column("Reclaim Policy", ({ spec }) => spec?.persistentVolumeReclaimPolicy ?? ""),
    column("Status", phaseOf),
    column("Claim", ({ spec }) => (spec?.claimRef ? `${spec.claimRef.namespace}/${spec.claimRef.name}` : "")),
    column("StorageClass", classOf),
    column("VolumeAttributesClass", ({ spec }) => attributesClassOf(spec)),
    column("Reason", ({ status }) => status?.reason ?? ""),
    ageColumn,
    wide("VolumeMode", ({ spec }) => spec?.volumeMode ?? UNSET),
  ),
};

function defaults(volume: ApiObject): void {
  volume.spec ??= {};
  setDefaults(volume.spec, { volumeMode: "Filesystem", persistentVolumeReclaimPolicy: "Retain" });
  if (volume.spec.hostPath) setDefaults(volume.spec.hostPath, { type: "" });
  canonicalQuantities(volume.spec.capacity);
}

/** Any other field of the spec is a volume source, such as `hostPath` or `nfs`. */
const nonSourceFields = [
  "capacity",
  "accessModes",
  "claimRef",
  "persistentVolumeReclaimPolicy",
  "storageClassName",
  "mountOptions",
  "volumeMode",
  "nodeAffinity",
  "volumeAttributesClassName",
];

function validate({ spec }: ApiObject): FieldError[] {
  const sources = Object.keys(spec).filter((field) => !nonSourceFields.includes(field));
  return [
    ...validateAccessModes("spec.accessModes", spec.accessModes),
    ...present("spec.capacity", spec.capacity),
    ...(spec.capacity?.storage === undefined
      ? [notSupported("spec.capacity", spec.capacity ?? null, ["storage"])]
      : positiveQuantity("spec.capacity[storage]", spec.capacity.storage)),
    ...oneOf("spec.persistentVolumeReclaimPolicy", spec.persistentVolumeReclaimPolicy, ["Delete", "Recycle", "Retain"]),
    ...(spec.hostPath ? present("spec.hostPath.path", spec.hostPath.path) : []),
    ...(spec.storageClassName ? objectName("spec.storageClassName", spec.storageClassName) : []),
    ...(spec.nodeAffinity ? validateNodeAffinity("spec.nodeAffinity.required", spec.nodeAffinity.required) : []),
    ...(sources.length === 0 ? [required("spec", "must specify a volume type")] : []),
    ...sources.slice(1).map((source) => forbidden(`spec.${source}`, "may not specify more than 1 volume type")),
  ];
}

const validateNodeAffinity = (field: string, selector: ApiObject | undefined): FieldError[] =>
  selector ? validateNodeSelector(field, selector) : [required(field, "must specify required node constraints")];

const deprecatedAnnotations: Readonly<Record<string, string>> = {
  "volume.beta.kubernetes.io/storage-class": 'deprecated since v1.8; use "storageClassName" attribute instead',
  "volume.beta.kubernetes.io/mount-options": 'deprecated since v1.31; use "mountOptions" attribute instead',
};

const RECYCLED =
  "The Recycle reclaim policy is deprecated. Instead, the recommended approach is to use dynamic provisioning.";

function warnings({ metadata, spec }: ApiObject): string[] {
  return [
    ...Object.keys(metadata?.annotations ?? {}).flatMap((name) =>
      lookup(deprecatedAnnotations, name) ? [`metadata.annotations[${name}]: ${deprecatedAnnotations[name]}`] : [],
    ),
    ...nodeTermWarnings(
      "spec.nodeAffinity.required.nodeSelectorTerms",
      items(spec?.nodeAffinity?.required?.nodeSelectorTerms),
    ),
    ...(spec?.persistentVolumeReclaimPolicy === "Recycle" ? [`spec.persistentVolumeReclaimPolicy: ${RECYCLED}`] : []),
  ];
}
