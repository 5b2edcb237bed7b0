/** Applies a JSON patch, merge patch or strategic merge patch to an API object. */

import type { PatchType } from "../api-registry.ts";
import { isObject, jsonClone } from "../json.ts";
import type { ResourceInfo } from "../resources/resource-info.ts";
import type { ApiObject, StoredObject } from "../types.ts";
import { badPatch, unsupportedPatch } from "./errors.ts";
import { goFormat } from "./go-format.ts";
import { applyJsonPatch } from "./json-patch.ts";
import { applyMergePatch } from "./merge-patch.ts";
import { applyStrategicPatch } from "./strategic.ts";

/**
 * The three patch types that need only the object. Server-side apply also needs the owners of the fields; see `apply/`.
 */
export type PlainPatchType = Exclude<PatchType, "apply">;

const appliers: Readonly<Record<PlainPatchType, (copy: ApiObject, body: unknown, resource: ResourceInfo) => unknown>> =
  {
    json: applyJsonPatch,
    merge: applyMergePatch,
    strategic: (copy, body, resource) => {
      if (resource.isCustom) throw unsupportedPatch();
      return applyStrategicPatch(copy, body, resource.mergeSchema);
    },
  };

/** How Kubernetes quotes a patch whose result it can't decode. */
export const quotePatch =
  (type: PlainPatchType, body: unknown) =>
  (patched: ApiObject): string =>
    type === "strategic" ? goFormat(body) : JSON.stringify(patched);

/** Returns the patched object as a new object. Throws BadRequest, Invalid or UnsupportedMediaType. */
export function patched(resource: ResourceInfo, old: StoredObject, type: PlainPatchType, body: unknown): ApiObject {
  const result = appliers[type](jsonClone<ApiObject>(old), body, resource);
  if (!isObject(result)) throw badPatch("the patched document is not an object");
  return result as ApiObject;
}
