/** Selects the fields of an object that `managedFields` tracks. */
import { isObject, type JsonObject } from "../json.ts";
import type { ResourceInfo } from "../resources/resource-info.ts";
import type { ApiObject } from "../types.ts";

/** Metadata that only the server sets, so nobody owns it. */
const serverFields = new Set([
  "name",
  "namespace",
  "uid",
  "creationTimestamp",
  "generation",
  "resourceVersion",
  "managedFields",
  "selfLink",
  "deletionTimestamp",
  "deletionGracePeriodSeconds",
]);

/** The part of an object whose fields can be owned by a write through this subresource (`""` for the object itself). */
export function ownableFields(resource: ResourceInfo, object: ApiObject, subresource = ""): JsonObject {
  // Whoever writes the status of a built-in kind can also set labels and annotations.
  if (subresource === "status" && resource.isCustom) return { status: object.status };
  const { apiVersion: _, kind: __, metadata, ...parts } = object;
  const rest = subresource === "status" ? { status: object.status } : parts;
  if (resource.subresources.includes("status") && subresource === "") delete rest.status;
  if (!isObject(metadata)) return rest;
  const own = Object.fromEntries(Object.entries(metadata).filter(([field]) => !serverFields.has(field)));
  return Object.keys(own).length > 0 ? { metadata: own, ...rest } : rest;
}
