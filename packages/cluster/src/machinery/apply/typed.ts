/**
 * Checks an applied configuration against the schema of its kind. Kubernetes does this before it compares owners, and
 * refuses unknown fields even if the request asks for no validation: nobody could own them. The messages are those of
 * `sigs.k8s.io/structured-merge-diff`.
 */
import { ForeignStatusError } from "../errors.ts";
import type { FieldSchema } from "../fields/schema.ts";
import { isObject, type JsonObject } from "../json.ts";
import { fieldOf, type ListMergeSchema, type MergeSchema } from "../merge-schema/merge-schema.ts";
import { goFormat } from "../patch/go-format.ts";
import { apiVersionOf, type ResourceInfo } from "../resources/resource-info.ts";
import type { ApiObject } from "../types.ts";
import { isAssociative, keysOf } from "./elements.ts";

/** As many as the server reports for one object. */
const MAX_PROBLEMS = 100;

/** Throws the refusal of kube-apiserver, which has no reason and the code 500. */
export function checkTyped(resource: ResourceInfo, config: ApiObject, schema: FieldSchema, address: string): void {
  const problems: string[] = [];
  check(config, schema, resource.mergeSchema, "", problems);
  if (problems.length === 0) return;
  const summary = problems.length === 1 ? problems[0] : ["errors:", ...problems.slice(0, MAX_PROBLEMS)].join("\n  ");
  const version = resource.group === "" ? `/${resource.version}` : apiVersionOf(resource);
  const message = `failed to create typed patch object (${address}; ${version}, Kind=${resource.kind}): ${summary}`;
  throw new ForeignStatusError({ code: 500, reason: "", message });
}

function check(value: unknown, schema: FieldSchema, mergeSchema: MergeSchema, path: string, problems: string[]): void {
  if (schema.type === "any" || value === null || value === undefined) return;
  const found = mismatch(value, schema);
  if (found) problems.push(`${path}: ${found}`);
  else if (schema.type === "array") checkItems(value as unknown[], schema.items, mergeSchema.list, path, problems);
  else if (schema.type === "map" || schema.type === "struct")
    for (const [name, field] of Object.entries(value as JsonObject)) {
      const fieldPath = `${path}.${name}`;
      const known = schema.type === "map" ? schema.values : schema.field(name);
      if (known) check(field, known, fieldOf(mergeSchema, name), fieldPath, problems);
      else if (schema.type === "struct" && !schema.isFreeForm)
        problems.push(`${fieldPath}: field not declared in schema`);
    }
}

function checkItems(
  list: readonly unknown[],
  items: FieldSchema,
  schema: ListMergeSchema | undefined,
  path: string,
  problems: string[],
): void {
  const seen = new Set<string>();
  for (const [index, item] of list.entries()) {
    const element = isAssociative(schema) ? elementOf(schema, item) : `[${index}]`;
    if (seen.has(element)) problems.push(`${path}: duplicate entries for key ${element}`);
    seen.add(element);
    check(item, items, schema?.item ?? {}, `${path}${element}`, problems);
  }
}

/** The step to an item: `[name="web"]`, or `[="a"]` in a set. */
const elementOf = (schema: ListMergeSchema, item: unknown): string => {
  const keys = Object.entries(schema.isSet ? { "": item } : keysOf(schema, item));
  return `[${keys.map(([key, value]) => `${key}=${JSON.stringify(value)}`).join(",")}]`;
};

const isScalar = (value: unknown): boolean => typeof value !== "object";

/** What is wrong with the type of a value. Go prints a refused value in a different way for each type. */
function mismatch(value: unknown, { type }: FieldSchema): string | undefined {
  const got = `&{${goFormat(value)}}`;
  switch (type) {
    case "string":
      return typeof value === "string"
        ? undefined
        : `expected string, got &value.valueUnstructured{Value:${goFormat(value)}}`;
    case "boolean":
      return typeof value === "boolean" ? undefined : `expected boolean, got ${got}`;
    case "integer":
    case "number":
      return typeof value === "number" ? undefined : `expected numeric (int or float), got ${goTypeOf(value)}`;
    case "array":
      return Array.isArray(value) ? undefined : `expected list, got ${got}`;
    case "map":
    case "struct":
      return isObject(value) ? undefined : `expected map, got ${got}`;
    default:
      return isScalar(value) ? undefined : `expected any scalar, got ${got}`;
  }
}

function goTypeOf(value: unknown): string {
  if (Array.isArray(value)) return "[]interface {}";
  if (isObject(value)) return "map[string]interface {}";
  return typeof value === "boolean" ? "bool" : "string";
}
