/**
 * Validation of the resize subresource: it changes the CPU and memory of containers and sidecars, and nothing else
 * (https://kubernetes.io/docs/tasks/configure-pod-container/resize-container-resources/).
 */
import { items } from "../../defaulting.ts";
import { jsonClone, jsonEqual } from "../../json.ts";
import { validateResources } from "../../pod-spec/container-validation.ts";
import type { ApiObject } from "../../types.ts";
import { type FieldError, forbidden, invalid } from "../../validation/field-error.ts";
import { qosClassOf } from "./qos.ts";

const lists = ["containers", "initContainers"] as const;
const kinds = ["requests", "limits"] as const;
const resizable = ["cpu", "memory"];

export function validateResize({ spec }: ApiObject, old: ApiObject): FieldError[] {
  const before = old.status?.qosClass ?? qosClassOf(old.spec);
  const errors = [
    ...(qosClassOf(spec) === before
      ? []
      : [invalid("spec", before, "Pod QOS Class may not change as a result of resizing")]),
    ...lists.flatMap((list) => validateList(list, items(spec[list]), items(old.spec[list]))),
  ];
  if (errors.length > 0 || jsonEqual(immutablePart(spec), immutablePart(old.spec))) return errors;
  return [forbidden("spec", "only cpu and memory resources are mutable")];
}

function validateList(list: string, next: readonly ApiObject[], old: readonly ApiObject[]): FieldError[] {
  if (next.length !== old.length) return [forbidden(`spec.${list}`, `${list} may not be added or removed on resize`)];
  return next.flatMap(({ name, resources = {} }, index) => {
    const path = `spec.${list}[${index}]`;
    const before = old[index] as ApiObject;
    if (before.name !== name) return [forbidden(`${path}.name`, `${list} may not be renamed or reordered on resize`)];
    return [
      ...validateResources(`${path}.resources`, resources),
      ...kinds
        .filter((kind) => Object.keys(before.resources?.[kind] ?? {}).some((each) => !resources[kind]?.[each]))
        .map((kind) => forbidden(`${path}.resources.${kind}`, `resource ${kind} cannot be removed`)),
    ];
  });
}

/** The spec without what may change. Ordinary init containers have ended, so their resources are fixed too. */
function immutablePart(given: ApiObject): ApiObject {
  const spec = jsonClone<ApiObject>(given);
  const sidecars = items(spec.initContainers).filter(({ restartPolicy }) => restartPolicy === "Always");
  for (const container of [...items(spec.containers), ...sidecars]) {
    const { requests = {}, limits = {}, ...rest } = container.resources ?? {};
    for (const name of resizable) for (const amounts of [requests, limits]) delete amounts[name];
    container.resources = { ...rest, requests, limits };
  }
  return spec;
}
