/**
 * The kinds with which CSI drivers describe themselves and their volumes. This cluster runs no such drivers, so it only
 * stores the objects.
 */
import { items, setDefaults, specOf } from "../defaulting.ts";
import { jsonEqual } from "../json.ts";
import { ageColumn, column, count, NONE, nameColumn, printer, sizeOf, UNSET } from "../print/columns.ts";
import type { Kind } from "../resources/kind.ts";
import type { ApiObject } from "../types.ts";
import { type FieldError, forbidden, required } from "../validation/field-error.ts";
import { distinct, each, isSet, listed, oneOf, present, validateSpecUnchanged } from "../validation/rules.ts";
import { warnOnWrite } from "./warn-on-write.ts";

const API_VERSION = "storage.k8s.io/v1";
const admit = warnOnWrite(
  "this cluster runs no CSI drivers: the object is stored, and volumes are provisioned from this machine's disk",
);
const boolean = { type: "boolean" } as const;
const isTrue = (value: unknown): boolean => value === true;

export const csiDriver: Kind = {
  apiVersion: API_VERSION,
  kind: "CSIDriver",
  plural: "csidrivers",
  scope: "Cluster",
  hasGeneration: true,
  defaults: (driver) =>
    setDefaults(specOf(driver), {
      attachRequired: true,
      podInfoOnMount: false,
      storageCapacity: false,
      fsGroupPolicy: "ReadWriteOnceWithFSType",
      volumeLifecycleModes: ["Persistent"],
      requiresRepublish: false,
      seLinuxMount: false,
    }),
  admit,
  validate: ({ spec }) => [
    ...oneOf("spec.fsGroupPolicy", spec.fsGroupPolicy, ["File", "None", "ReadWriteOnceWithFSType"]),
    ...listed("spec.volumeLifecycleModes", spec.volumeLifecycleModes, (field, mode) =>
      oneOf(field, mode, ["Ephemeral", "Persistent"]),
    ),
  ],
  printer: printer<ApiObject>(
    nameColumn,
    column("AttachRequired", ({ spec }) => spec?.attachRequired ?? true, boolean),
    column("PodInfoOnMount", ({ spec }) => isTrue(spec?.podInfoOnMount), boolean),
    column("StorageCapacity", ({ spec }) => isTrue(spec?.storageCapacity), boolean),
    column("TokenRequests", audiencesOf),
    column("RequiresRepublish", ({ spec }) => isTrue(spec?.requiresRepublish), boolean),
    column("Modes", ({ spec }) => (spec?.volumeLifecycleModes ?? []).join(",") || NONE),
    ageColumn,
  ),
};

function audiencesOf({ spec }: ApiObject): string {
  const requests: readonly { audience: string }[] = spec?.tokenRequests ?? [];
  return requests.map(({ audience }) => audience).join(",") || UNSET;
}

export const csiNode: Kind = {
  apiVersion: API_VERSION,
  kind: "CSINode",
  plural: "csinodes",
  scope: "Cluster",
  validate: ({ spec }) => [
    ...each("spec.drivers", items(spec?.drivers), (path, { name, nodeID }) => [
      ...present(`${path}.name`, name),
      ...present(`${path}.nodeID`, nodeID),
    ]),
    ...distinct("spec.drivers", items(spec?.drivers), "name"),
  ],
  printer: printer<ApiObject>(
    nameColumn,
    count("Drivers", ({ spec }) => sizeOf(spec?.drivers)),
    ageColumn,
  ),
};

export const csiStorageCapacity: Kind = {
  apiVersion: API_VERSION,
  kind: "CSIStorageCapacity",
  plural: "csistoragecapacities",
  scope: "Namespaced",
  admit,
  printer: printer<ApiObject>(
    nameColumn,
    column("StorageClassName", ({ storageClassName }) => storageClassName ?? ""),
    column("Capacity", ({ capacity }) => String(capacity ?? UNSET)),
  ),
};

export const volumeAttachment: Kind = {
  apiVersion: API_VERSION,
  kind: "VolumeAttachment",
  plural: "volumeattachments",
  scope: "Cluster",
  subresources: ["status"],
  admit,
  validate: ({ spec = {} }) => [
    ...present("spec.attacher", spec.attacher),
    ...(isSet(spec.source?.persistentVolumeName) || spec.source?.inlineVolumeSpec
      ? []
      : [required("spec.source", "must specify exactly one of inlineVolumeSpec and persistentVolumeName")]),
    ...present("spec.nodeName", spec.nodeName),
  ],
  validateUpdate: validateSpecUnchanged,
  printer: printer<ApiObject>(
    nameColumn,
    column("Attacher", ({ spec }) => spec?.attacher ?? ""),
    column("PV", ({ spec }) => spec?.source?.persistentVolumeName ?? ""),
    column("Node", ({ spec }) => spec?.nodeName ?? ""),
    column("Attached", ({ status }) => isTrue(status?.attached), boolean),
    ageColumn,
  ),
};

export const volumeAttributesClass: Kind = {
  apiVersion: API_VERSION,
  kind: "VolumeAttributesClass",
  plural: "volumeattributesclasses",
  scope: "Cluster",
  shortNames: ["vac"],
  admit,
  validate: ({ driverName, parameters }) => [
    ...present("driverName", driverName),
    ...present("parameters", Object.keys(parameters ?? {})),
  ],
  validateUpdate: validateAttributesUpdate,
  printer: printer<ApiObject>(
    nameColumn,
    column("DriverName", ({ driverName }) => driverName ?? ""),
    ageColumn,
  ),
};

function validateAttributesUpdate(next: ApiObject, old: ApiObject): FieldError[] {
  return [
    ...(next.driverName === old.driverName ? [] : [forbidden("driverName", "updates to driverName are forbidden.")]),
    ...(jsonEqual(next.parameters, old.parameters)
      ? []
      : [forbidden("parameters", "updates to parameters are forbidden.")]),
  ];
}
