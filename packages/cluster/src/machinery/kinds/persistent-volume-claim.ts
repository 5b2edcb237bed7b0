/** The Kubernetes kind PersistentVolumeClaim: its defaults, validation and columns in `kubectl get`. */
import type { PersistentVolumeClaim } from "kubernetes-types/core/v1.js";
import { canonicalQuantities, setDefaults } from "../defaulting.ts";
import { jsonEqual } from "../json.ts";
import { atomic, statusWithConditions } from "../merge-schema/merge-schema.ts";
import { ageColumn, column, formatAccessModes, nameColumn, printer, UNSET, wide } from "../print/columns.ts";
import { compareQuantities, isQuantity } from "../quantity.ts";
import { forbiddenObject } from "../resources/errors.ts";
import type { Kind, WriteContext } from "../resources/kind.ts";
import type { ApiObject } from "../types.ts";
import { type FieldError, forbidden, required } from "../validation/field-error.ts";
import { ignoredFieldWarnings } from "../validation/ignored-fields.ts";
import { objectName, oneOf } from "../validation/rules.ts";
import { attributesClassOf, classOf, initVolume, phaseOf, positiveQuantity, validateAccessModes } from "./volumes.ts";

export const persistentVolumeClaim: Kind = {
  apiVersion: "v1",
  kind: "PersistentVolumeClaim",
  plural: "persistentvolumeclaims",
  scope: "Namespaced",
  shortNames: ["pvc"],
  subresources: ["status"],
  mergeSchema: { spec: { fields: { selector: atomic, dataSource: atomic } }, status: statusWithConditions },
  defaults,
  prepare,
  validate: ({ spec }) => validateClaimSpec("spec", spec),
  validateUpdate,
  warnings: ({ spec }) => ignoredFieldWarnings(["dataSource", "dataSourceRef"], spec, "spec"),
  printer: printer<PersistentVolumeClaim>(
    nameColumn,
    column("Status", phaseOf),
    column("Volume", ({ spec }) => spec?.volumeName ?? ""),
    column("Capacity", ({ spec, status }) => (spec?.volumeName ? String(status?.capacity?.storage ?? "0") : "")),
    column("Access Modes", ({ spec, status }) => (spec?.volumeName ? formatAccessModes(status?.accessModes) : "")),
    column("StorageClass", classOf),
    column("VolumeAttributesClass", ({ spec }) => attributesClassOf(spec)),
    ageColumn,
    wide("VolumeMode", ({ spec }) => spec?.volumeMode ?? UNSET),
  ),
};

function defaults(claim: ApiObject): void {
  claim.spec ??= {};
  defaultClaimSpec(claim.spec);
}

/** Also for the claim templates of StatefulSets. */
export function defaultClaimSpec(spec: ApiObject): void {
  setDefaults(spec, { volumeMode: "Filesystem", resources: {} });
  canonicalQuantities(spec.resources.requests);
  canonicalQuantities(spec.resources.limits);
}

export const DEFAULT_CLASS_ANNOTATION = "storageclass.kubernetes.io/is-default-class";

export const isDefaultClass = ({ metadata }: ApiObject) => metadata?.annotations?.[DEFAULT_CLASS_ANNOTATION] === "true";

/** Both fields name the same source, unless it is in another namespace. */
function syncDataSources(spec: ApiObject): void {
  const { dataSource, dataSourceRef } = spec;
  if (dataSource && !dataSourceRef) spec.dataSourceRef = { ...dataSource };
  if (dataSourceRef && !dataSource && !dataSourceRef.namespace) spec.dataSource = { ...dataSourceRef };
}

/** A claim that names no class gets the default class. Once it is bound, it keeps its volume. */
function prepare(claim: ApiObject, context: WriteContext, old?: ApiObject): void {
  if (!old) initVolume(claim, "kubernetes.io/pvc-protection");
  const { spec } = claim;
  syncDataSources(spec);
  if (old && spec.volumeName === undefined && old.spec.volumeName) spec.volumeName = old.spec.volumeName;
  if (spec.storageClassName !== undefined) return;
  const name = old
    ? old.spec.storageClassName
    : context.list("storageclasses.storage.k8s.io").find(isDefaultClass)?.metadata.name;
  if (name !== undefined) spec.storageClassName = name;
}

/** Also for the claim templates of StatefulSets. */
export function validateClaimSpec(path: string, spec: ApiObject = {}): FieldError[] {
  const storage = spec.resources?.requests?.storage;
  return [
    ...validateAccessModes(`${path}.accessModes`, spec.accessModes),
    ...(storage === undefined
      ? [required(`${path}.resources[storage]`)]
      : positiveQuantity(`${path}.resources[storage]`, storage)),
    ...oneOf(`${path}.volumeMode`, spec.volumeMode, ["Block", "Filesystem"]),
    ...(spec.storageClassName ? objectName(`${path}.storageClassName`, spec.storageClassName) : []),
  ];
}

const SPEC_IMMUTABLE_MESSAGE =
  "spec is immutable after creation except resources.requests and volumeAttributesClassName for bound claims";

/** A claim can only change by being bound and, after that, by growing. */
function validateUpdate({ metadata, spec }: ApiObject, old: ApiObject, context: WriteContext): FieldError[] {
  const isBound = old.spec.volumeName !== undefined;
  const immutablePart = ({ resources, volumeName, volumeAttributesClassName: _, ...rest }: ApiObject) => ({
    ...rest,
    ...(isBound ? { volumeName } : { resources }),
  });
  if (!jsonEqual(immutablePart(spec), immutablePart(old.spec))) return [forbidden("spec", SPEC_IMMUTABLE_MESSAGE)];
  const [wanted, present] = [spec.resources?.requests?.storage, old.spec.resources?.requests?.storage];
  const growth = isQuantity(wanted) && isQuantity(present) ? compareQuantities(wanted, present) : 0;
  if (growth > 0 && !allowsGrowth(spec, context))
    throw forbiddenObject(claims, metadata?.name ?? "", NOT_RESIZABLE_MESSAGE);
  return growth < 0 ? [forbidden("spec.resources.requests.storage", "field can not be less than status.capacity")] : [];
}

const claims = { group: "", plural: "persistentvolumeclaims" };
const NOT_RESIZABLE_MESSAGE =
  "only dynamically provisioned pvc can be resized and the storageclass that provisions the pvc must support resize";

const allowsGrowth = ({ storageClassName = "" }: ApiObject, context: WriteContext): boolean =>
  context.latest("storageclasses.storage.k8s.io", "", storageClassName)?.allowVolumeExpansion === true;
