/** Validation of object metadata, which all kinds share. */

import {
  label1035Problems,
  labelProblems,
  labelValueProblems,
  pathSegmentProblems,
  qualifiedNameProblems,
  subdomainProblems,
} from "../name-formats.ts";
import type { ApiObject } from "../types.ts";
import { type FieldError, forbidden, invalid, required, tooLong } from "./field-error.ts";

export type NameRule = "subdomain" | "label" | "label1035" | "pathSegment";

interface WithNameRule {
  readonly nameRule?: NameRule;
}

const nameRules: Readonly<Record<NameRule, (value: string) => string[]>> = {
  subdomain: subdomainProblems,
  label: labelProblems,
  label1035: label1035Problems,
  pathSegment: pathSegmentProblems,
};

const MAX_ANNOTATIONS_BYTES = 256 * 1024;

export function validateMetadata(kind: WithNameRule, object: ApiObject, old?: ApiObject): FieldError[] {
  const { name, labels, annotations, finalizers } = object.metadata ?? {};
  return [
    ...(old ? [] : validateName(kind, name)),
    ...validateLabels("metadata.labels", labels),
    ...validateAnnotations(annotations),
    ...(finalizers ?? []).flatMap((finalizer) =>
      qualifiedNameProblems(finalizer ?? "").map((problem) => invalid("metadata.finalizers", finalizer, problem)),
    ),
    ...validateOwners(object),
    ...validateNewFinalizers(object, old),
  ];
}

function validateName({ nameRule = "subdomain" }: WithNameRule, name: string | undefined): FieldError[] {
  if (!name) return [required("metadata.name", "name or generateName is required")];
  return nameRules[nameRule](name).map((problem) => invalid("metadata.name", name, problem));
}

export function validateLabels(field: string, labels: Readonly<Record<string, string>> = {}): FieldError[] {
  return Object.entries(labels).flatMap(([key, value]) => [
    ...qualifiedNameProblems(key).map((problem) => invalid(field, key, problem)),
    ...labelValueProblems(String(value)).map((problem) => invalid(field, value, problem)),
  ]);
}

function validateAnnotations(annotations: Readonly<Record<string, string>> = {}): FieldError[] {
  const field = "metadata.annotations";
  const entries = Object.entries(annotations);
  const errors = entries.flatMap(([key]) =>
    qualifiedNameProblems(key.toLowerCase()).map((problem) => invalid(field, key, problem)),
  );
  const size = entries.reduce((sum, [key, value]) => sum + key.length + Buffer.byteLength(String(value)), 0);
  return size > MAX_ANNOTATIONS_BYTES ? [...errors, tooLong(field, MAX_ANNOTATIONS_BYTES)] : errors;
}

function validateOwners(object: ApiObject): FieldError[] {
  const owners = object.metadata?.ownerReferences ?? [];
  const missing = owners.flatMap((owner, index) =>
    (["apiVersion", "kind", "name", "uid"] as const)
      .filter((field) => !owner[field])
      .map((field) => invalid(`metadata.ownerReferences[${index}].${field}`, "", `${field} must not be empty`)),
  );
  const controllers = owners.filter((owner) => owner.controller);
  if (controllers.length < 2) return missing;
  const names = controllers.map((owner) => owner.name).join(", ");
  const detail = `Only one reference can have Controller set to true. Found "true" in references for ${names}`;
  return [...missing, invalid("metadata.ownerReferences", owners, detail)];
}

/** Once an object is being deleted, finalizers can only be removed. */
function validateNewFinalizers(object: ApiObject, old?: ApiObject): FieldError[] {
  if (!old?.metadata?.deletionTimestamp) return [];
  const known = new Set(old.metadata.finalizers);
  const added = (object.metadata?.finalizers ?? []).filter((finalizer) => !known.has(finalizer));
  if (added.length === 0) return [];
  const found = `found new finalizers []string{${added.map((name) => JSON.stringify(name)).join(", ")}}`;
  return [forbidden("metadata.finalizers", `no new finalizers can be added if the object is being deleted, ${found}`)];
}
