/**
 * The kinds for dynamic allocation of devices, such as graphics cards. This cluster has no device drivers, so it only
 * stores the objects.
 */
import { ageColumn, column, nameColumn, printer, sizeOf } from "../print/columns.ts";
import type { Kind } from "../resources/kind.ts";
import type { ApiObject } from "../types.ts";
import { validateSpecUnchanged } from "../validation/rules.ts";
import { warnOnWrite } from "./warn-on-write.ts";

const API_VERSION = "resource.k8s.io/v1";
const admit = warnOnWrite(
  "this cluster has no device drivers: the object is stored, and pods that need devices stay Pending",
);

export const deviceClass: Kind = {
  apiVersion: API_VERSION,
  kind: "DeviceClass",
  plural: "deviceclasses",
  scope: "Cluster",
  hasGeneration: true,
  admit,
  printer: printer<ApiObject>(nameColumn, ageColumn),
};

export const resourceClaim: Kind = {
  apiVersion: API_VERSION,
  kind: "ResourceClaim",
  plural: "resourceclaims",
  scope: "Namespaced",
  subresources: ["status"],
  admit,
  validateUpdate: validateSpecUnchanged,
  printer: printer<ApiObject>(nameColumn, column("State", stateOf), ageColumn),
};

function stateOf({ metadata, status }: ApiObject): string {
  const states = [
    ...(status?.allocation ? ["allocated"] : []),
    ...(sizeOf(status?.reservedFor) > 0 ? ["reserved"] : []),
    ...(metadata?.deletionTimestamp ? ["deleted"] : []),
  ];
  return states.join(",") || "pending";
}

export const resourceClaimTemplate: Kind = {
  apiVersion: API_VERSION,
  kind: "ResourceClaimTemplate",
  plural: "resourceclaimtemplates",
  scope: "Namespaced",
  admit,
  validateUpdate: validateSpecUnchanged,
  printer: printer<ApiObject>(nameColumn, ageColumn),
};

export const resourceSlice: Kind = {
  apiVersion: API_VERSION,
  kind: "ResourceSlice",
  plural: "resourceslices",
  scope: "Cluster",
  hasGeneration: true,
  admit,
  printer: printer<ApiObject>(
    nameColumn,
    column("Node", ({ spec }) => spec?.nodeName ?? ""),
    column("Driver", ({ spec }) => spec?.driver ?? ""),
    column("Pool", ({ spec }) => spec?.pool?.name ?? ""),
    ageColumn,
  ),
};
