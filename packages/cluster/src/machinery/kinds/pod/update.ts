/** Which parts of an existing pod may change. */
import { items } from "../../defaulting.ts";
import { jsonClone, jsonEqual } from "../../json.ts";
import type { WriteContext } from "../../resources/kind.ts";
import type { ApiObject } from "../../types.ts";
import { type FieldError, forbidden } from "../../validation/field-error.ts";
import { each } from "../../validation/rules.ts";

const IMMUTABLE_SPEC_MESSAGE =
  "pod updates may not change fields other than `spec.containers[*].image`,`spec.initContainers[*].image`,`spec.activeDeadlineSeconds`," +
  "`spec.tolerations` (only additions to existing tolerations),`spec.terminationGracePeriodSeconds` (allow it to be set to 1 if it was previously negative)";

/**
 * A pod's spec is immutable, except for its images, a deadline, added tolerations and removed scheduling gates. The
 * cluster's own parts may also set its node.
 */
export function validatePodUpdate(pod: ApiObject, old: ApiObject, context: WriteContext): FieldError[] {
  const isBinding = context.isInternal && !old.spec.nodeName;
  const fixed = (spec: ApiObject) => immutablePart(spec, isBinding);
  const tolerated = new Set(items(pod.spec.tolerations).map(tolerationKey));
  if (!items(old.spec.tolerations).every((toleration) => tolerated.has(tolerationKey(toleration))))
    return [forbidden("spec.tolerations", "existing toleration can not be modified except its tolerationSeconds")];
  if (!jsonEqual(fixed(pod.spec), fixed(old.spec))) return [forbidden("spec", IMMUTABLE_SPEC_MESSAGE)];
  const oldGates = new Set(items(old.spec.schedulingGates).map(({ name }) => name));
  return each("spec.schedulingGates", items(pod.spec.schedulingGates), (path, { name }) =>
    oldGates.has(name)
      ? []
      : [forbidden(`${path}.name`, `only deletion is allowed, but found new scheduling gate '${name}'`)],
  );
}

/** The same text for all tolerations that differ only in tolerationSeconds. */
const tolerationKey = ({ key = "", operator = "", value = "", effect = "" }: ApiObject): string =>
  JSON.stringify([key, operator, value, effect]);

function immutablePart(spec: ApiObject, isBinding: boolean): ApiObject {
  const { activeDeadlineSeconds: _, tolerations: __, schedulingGates: ___, ...rest } = jsonClone(spec);
  for (const container of [...items(rest.containers), ...items(rest.initContainers)]) delete container.image;
  if (isBinding) delete rest.nodeName;
  return rest;
}
