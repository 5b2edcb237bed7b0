/**
 * Checks an object against its schema, as decoding it into a Go type would: unknown fields are reported, and values of
 * a wrong type are refused.
 */
import { DecodeError } from "../errors.ts";
import { isObject, type JsonObject } from "../json.ts";
import type { FieldSchema } from "./schema.ts";

/** Where a value is: its path with indexes, its path in the wording of Go (without indexes), and its struct. */
interface FieldContext {
  readonly path: string;
  readonly goPath: string;
  readonly struct: string;
}

export interface FieldProblem {
  /** Kubernetes' words, such as `unknown field "spec.replica"`. */
  readonly message: string;
  /** Removes the field from the object. Absent if the field stays. */
  readonly remove?: () => void;
}

/** What is collected while an object is read. */
interface CheckState {
  readonly problems: FieldProblem[];
  /** The paths of fields that occurred twice in the request's text and were not reported yet. */
  readonly duplicates: Set<string>;
}

const unknownField = (path: string) => `unknown field ${JSON.stringify(path)}`;
const duplicateField = (path: string) => `duplicate field ${JSON.stringify(path)}`;

/**
 * The fields of `object` that its kind does not have, and those that occurred twice, as `duplicates` says. Throws
 * DecodeError for a value of a wrong type, in the words of Kubernetes.
 */
export function findProblems(
  object: JsonObject,
  schema: FieldSchema,
  duplicates: readonly string[] = [],
): readonly FieldProblem[] {
  const findings: CheckState = { problems: [], duplicates: new Set(duplicates) };
  checkValue(object, schema, { path: "", goPath: "", struct: "" }, findings);
  return [...findings.problems, ...[...findings.duplicates].map((path) => ({ message: duplicateField(path) }))];
}

function checkValue(value: unknown, schema: FieldSchema, context: FieldContext, findings: CheckState): void {
  if (schema.type === "any" || value === null || value === undefined) return;
  if (!accepts[schema.type](value)) throw mismatch(value, schema.goType, context);
  if (schema.type === "array") checkItems(value as unknown[], schema.items, context, findings);
  else if (schema.type === "map") checkMapValues(value as JsonObject, schema.values, context, findings);
  else if (schema.type === "struct") checkFields(value as JsonObject, schema, context, findings);
}

const accepts: Readonly<Record<Exclude<FieldSchema["type"], "any">, (value: unknown) => boolean>> = {
  string: (value) => typeof value === "string",
  boolean: (value) => typeof value === "boolean",
  integer: (value) => Number.isInteger(value),
  number: (value) => typeof value === "number",
  intOrString: (value) => typeof value === "string" || Number.isInteger(value),
  quantity: (value) => typeof value === "string" || typeof value === "number",
  array: Array.isArray,
  map: isObject,
  struct: isObject,
};

function checkItems(list: readonly unknown[], items: FieldSchema, context: FieldContext, findings: CheckState): void {
  for (const [index, item] of list.entries())
    checkValue(item, items, { ...context, path: `${context.path}[${index}]` }, findings);
}

function checkMapValues(map: JsonObject, values: FieldSchema, context: FieldContext, findings: CheckState): void {
  for (const key of Object.keys(map))
    checkValue(map[key], values, { ...context, path: join(context.path, key) }, findings);
}

function checkFields(
  object: JsonObject,
  schema: FieldSchema & { type: "struct" },
  context: FieldContext,
  findings: CheckState,
): void {
  const struct = schema.goType.split(".").at(-1) as string;
  for (const name of Object.keys(object)) {
    const path = join(context.path, name);
    const field = schema.field(name);
    const isDuplicate = findings.duplicates.delete(path);
    if (field) {
      if (isDuplicate) findings.problems.push({ message: duplicateField(path) });
      checkValue(object[name], field, { path, goPath: join(context.goPath, name), struct }, findings);
    } else findings.problems.push({ message: unknownField(path), remove: () => void delete object[name] });
  }
}

const join = (path: string, name: string) => (path === "" ? name : `${path}.${name}`);

const describe = (value: unknown) => {
  if (Array.isArray(value)) return "array";
  if (typeof value === "boolean") return "bool";
  return typeof value === "number" && !Number.isInteger(value) ? `number ${value}` : typeof value;
};

/** Uses the words of Go's decoder, which users know from Kubernetes. */
const mismatch = (value: unknown, goType: string, { struct, goPath }: FieldContext) =>
  new DecodeError(
    `json: cannot unmarshal ${describe(value)} into Go struct field ${struct}.${goPath} of type ${goType}`,
  );
