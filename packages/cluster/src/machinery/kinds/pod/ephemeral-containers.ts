/**
 * Validation of the ephemeral containers that `kubectl debug` adds to a pod. They can be added, but never changed or
 * removed.
 */
import { items } from "../../defaulting.ts";
import { jsonEqual } from "../../json.ts";
import { validateContainer } from "../../pod-spec/container-validation.ts";
import { containersOf } from "../../pod-spec/defaults.ts";
import type { ApiObject } from "../../types.ts";
import { duplicate, type FieldError, forbidden, notFound } from "../../validation/field-error.ts";
import { each } from "../../validation/rules.ts";

const LIST = "spec.ephemeralContainers";
const forbiddenFields = ["ports", "livenessProbe", "readinessProbe", "startupProbe", "lifecycle", "resizePolicy"];

export function validateEphemeralContainers({ spec }: ApiObject, old: ApiObject): FieldError[] {
  const volumes = new Set(items(spec.volumes).map(({ name }) => name));
  const regularNames = containersOf({ ...spec, ephemeralContainers: [] }).map(({ name }) => name);
  const added = items(spec.ephemeralContainers);
  const byName = new Map(added.map((container) => [container.name, container]));
  return [
    ...each(LIST, added, (path, container) => [
      ...validateContainer(path, container, volumes),
      ...forbiddenFields
        .filter((field) => container[field] !== undefined)
        .map((field) => forbidden(`${path}.${field}`, "cannot be set for an Ephemeral Container")),
      ...(container.targetContainerName && !regularNames.includes(container.targetContainerName)
        ? [notFound(`${path}.targetContainerName`, container.targetContainerName)]
        : []),
    ]),
    ...repeatedNames(regularNames, added),
    ...items(old.spec.ephemeralContainers).flatMap((before) => validateUnchanged(before, byName.get(before.name))),
  ];
}

function repeatedNames(regularNames: readonly unknown[], added: readonly ApiObject[]): FieldError[] {
  const seen = new Set(regularNames);
  return each(LIST, added, (path, { name }) => {
    if (seen.has(name)) return [duplicate(`${path}.name`, name)];
    seen.add(name);
    return [];
  });
}

function validateUnchanged(before: ApiObject, after: ApiObject | undefined): FieldError[] {
  if (after && jsonEqual(after, before)) return [];
  const verb = after ? "changed" : "removed";
  return [forbidden(LIST, `existing ephemeral containers ${JSON.stringify(before.name)} may not be ${verb}\n`)];
}
