/**
 * Checks an applied configuration against the schema of its kind. Kubernetes does this before it compares owners, and
 * refuses unknown fields even if the request asks for no validation: nobody could own them. The messages are those of
 * `sigs.k8s.io/structured-merge-diff`.
 */
import { ForeignStatusError } from "../errors.ts";
import type { FieldSchema } from "../fields/schema.ts";
import { isObject, type JsonObject } from "../json.ts";
import { goFormat } from "../patch/go-format.ts";
import { apiVersionOf, type ResourceRow } from "../resources/row.ts";
import { fieldOf, type ListShape, type Shape } from "../shape/shape.ts";
import type { ApiObject } from "../types.ts";
import { isAssociative, keysOf } from "./elements.ts";

/** As many as the server reports for one object. */
const MAX_PROBLEMS = 100;

/** Throws the refusal of kube-apiserver, which has no reason and the code 500. */
export function checkTyped(row: ResourceRow, config: ApiObject, schema: FieldSchema, address: string): void {
  const problems: string[] = [];
  check(config, schema, row.shape, "", problems);
  if (problems.length === 0) return;
  const what = problems.length === 1 ? problems[0] : ["errors:", ...problems.slice(0, MAX_PROBLEMS)].join("\n  ");
  const version = row.group === "" ? `/${row.version}` : apiVersionOf(row);
  const message = `failed to create typed patch object (${address}; ${version}, Kind=${row.kind}): ${what}`;
  throw new ForeignStatusError({ code: 500, reason: "", message });
}

function check(value: unknown, schema: FieldSchema, shape: Shape, path: string, problems: string[]): void {
  if (schema.type === "any" || value === null || value === undefined) return;
  const found = mismatch(value, schema);
  if (found) problems.push(`${path}: ${found}`);
  else if (schema.type === "array") checkItems(value as unknown[], schema.items, shape.list, path, problems);
  else if (schema.type === "map" || schema.type === "struct")
    for (const [name, field] of Object.entries(value as JsonObject)) {
      const fieldPath = `${path}.${name}`;
      const known = schema.type === "map" ? schema.values : schema.field(name);
      if (known) check(field, known, fieldOf(shape, name), fieldPath, problems);
      else if (schema.type === "struct" && !schema.isFreeForm)
        problems.push(`${fieldPath}: field not declared in schema`);
    }
}

function checkItems(
  list: readonly unknown[],
  items: FieldSchema,
  shape: ListShape | undefined,
  path: string,
  problems: string[],
): void {
  const seen = new Set<string>();
  for (const [index, item] of list.entries()) {
    const element = isAssociative(shape) ? elementOf(shape, item) : `[${index}]`;
    if (seen.has(element)) problems.push(`${path}: duplicate entries for key ${element}`);
    seen.add(element);
    check(item, items, shape?.item ?? {}, `${path}${element}`, problems);
  }
}

/** The step to an item: `[name="web"]`, or `[="a"]` in a set. */
const elementOf = (shape: ListShape, item: unknown): string => {
  const keys = Object.entries(shape.isSet ? { "": item } : keysOf(shape, item));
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
