/** The scale subresource: the number of replicas of a workload, in the same form for every kind. */

import type { ResourceDescriptor, ScalePaths } from "../descriptor.ts";
import { isObject } from "../json.ts";
import { badRequest } from "../resources/errors.ts";
import { keyOfResource, qualifiedKind } from "../resources/resource-info.ts";
import { formatSelector, selectorOf, selectorOfLabels } from "../selectors.ts";
import type { ApiObject, StoredObject } from "../types.ts";
import { invalid, invalidObject } from "../validation/field-error.ts";

type Scaled = Pick<ResourceDescriptor, "group" | "plural" | "scale">;

const builtIn: ScalePaths = { specReplicasPath: ".spec.replicas", statusReplicasPath: ".status.replicas" };

/** The object's `autoscaling/v1` Scale. */
export function scaleOf(resource: Scaled, object: StoredObject): StoredObject {
  const { name, namespace, uid, resourceVersion, creationTimestamp } = object.metadata;
  const { specReplicasPath, statusReplicasPath } = resource.scale ?? builtIn;
  const selector = selectorText(resource, object);
  return {
    apiVersion: "autoscaling/v1",
    kind: "Scale",
    metadata: { name, ...(namespace && { namespace }), uid, resourceVersion, creationTimestamp },
    spec: { replicas: valueAt(object, specReplicasPath) ?? 0 },
    status: { replicas: valueAt(object, statusReplicasPath) ?? 0, ...(selector && { selector }) },
  };
}

function selectorText(resource: Scaled, object: ApiObject): string | undefined {
  if (resource.scale) return textAt(object, resource.scale.labelSelectorPath);
  const { selector } = object.spec ?? {};
  if (!selector) return undefined;
  const isPlain = keyOfResource(resource) === "replicationcontrollers";
  return formatSelector(isPlain ? selectorOfLabels(selector) : selectorOf(selector));
}

const stepsOf = (path: string): readonly string[] => path.split(".").slice(1);

const valueAt = (object: unknown, path: string): unknown =>
  stepsOf(path).reduce((value, step) => (isObject(value) ? value[step] : undefined), object);

function textAt(object: unknown, path: string | undefined): string | undefined {
  const value = path === undefined ? undefined : valueAt(object, path);
  return typeof value === "string" ? value : undefined;
}

/** Returns a copy in which the field at that path has the value. */
function withValue(object: ApiObject, [step = "", ...rest]: readonly string[], value: unknown): ApiObject {
  const inner = isObject(object[step]) ? (object[step] as ApiObject) : {};
  return { ...object, [step]: rest.length > 0 ? withValue(inner, rest, value) : value };
}

/** Returns the workload with the replicas of the Scale. Throws BadRequest or Invalid. */
export function withScale(resource: Scaled, object: StoredObject, scale: ApiObject): ApiObject {
  if (scale.kind && scale.kind !== "Scale") throw badRequest(`${scale.kind} cannot be handled as a Scale`);
  const replicas = scale.spec?.replicas ?? 0;
  if (!Number.isInteger(replicas)) throw badRequest("spec.replicas is not an integer");
  if (replicas < 0) {
    const error = invalid("spec.replicas", replicas, "must be greater than or equal to 0");
    throw invalidObject(qualifiedKind({ group: "autoscaling", kind: "Scale" }), object.metadata.name, [error]);
  }
  const { resourceVersion, uid } = scale.metadata ?? {};
  const metadata = { ...object.metadata, resourceVersion: resourceVersion ?? "", uid: uid ?? object.metadata.uid };
  const { specReplicasPath } = resource.scale ?? builtIn;
  return withValue({ ...object, metadata }, stepsOf(specReplicasPath), replicas);
}
