/**
 * Validates custom resources against the structural schema of their definition, with the messages of Kubernetes. As in
 * Kubernetes, a value that an update does not change is not checked again.
 */

import { isIPv4 } from "node:net";
import { lookup } from "@coracle/base";
import { ruleBudget } from "../cel/budget.ts";
import { isObject, type JsonObject, jsonEqual } from "../json.ts";
import { chargeForValue, mismatchOf, newBudget, type ValidationBudget } from "./budget.ts";
import { celRuleErrors } from "./expressions.ts";
import { type FieldError, forbidden, invalid, notSupported, required, tooLong, tooMany } from "./field-error.ts";
import { junctorErrors } from "./junctors.ts";

interface FieldContext {
  readonly path: string;
  readonly old: unknown;
  readonly budget: ValidationBudget;
}

type Check = (value: never, rule: never, context: FieldContext, schema: JsonObject) => FieldError | undefined;

/** All errors in `object`. The schema does not apply to apiVersion, kind and metadata. */
export function violations(object: JsonObject, schema: unknown, old?: JsonObject): readonly FieldError[] {
  if (!isObject(schema)) return [];
  const properties = isObject(schema.properties) ? schema.properties : {};
  const { apiVersion: _, kind: __, metadata: ___, ...specificProperties } = properties;
  const budget = newBudget(ruleBudget());
  const errors = check(object, { ...schema, properties: specificProperties }, { path: "", old, budget });
  // The budget may have run out within an alternative (such as `anyOf`), whose errors are not reported.
  return errors.length === 0 && budget.steps < 0 ? [tooLarge("<nil>")] : errors;
}

const tooLarge = (path: string) => forbidden(path, "the object is too large to be compared with its schema");

function check(value: unknown, schema: unknown, context: FieldContext): readonly FieldError[] {
  if (!isObject(schema) || value === undefined || context.budget.steps < 0) return [];
  if (!chargeForValue(context.budget, Array.isArray(schema.enum) ? schema.enum.length : 0))
    return [tooLarge(context.path)];
  if (context.old !== undefined && jsonEqual(value, context.old)) return [];
  if (value === null && schema.nullable === true) return [];
  const type = typeError(value, schema, context.path);
  if (type !== undefined) return [type];
  // Pass no old value: otherwise an unchanged value would be skipped and seem to match every alternative.
  const errorsOf = (part: JsonObject) => check(value, part, { ...context, old: undefined });
  const errors = [
    ...ownErrors(value, schema, context),
    ...innerErrors(value, schema, context),
    ...junctorErrors(context.path, schema, errorsOf),
  ];
  // CEL rules run only if the value fits the schema, since they may rely on that.
  return errors.length > 0 ? errors : celRuleErrors(context, value, schema);
}

function ownErrors(value: unknown, schema: JsonObject, context: FieldContext): FieldError[] {
  return Object.entries(rules).flatMap(([name, [kind, test]]) => {
    const rule = schema[name];
    if (rule === undefined || (kind !== "any" && kind !== kindOf(value))) return [];
    return test(value as never, rule as never, context, schema) ?? [];
  });
}

function innerErrors(value: unknown, schema: JsonObject, { path, old, budget }: FieldContext): readonly FieldError[] {
  if (Array.isArray(value)) {
    const oldItems = correlatedItems(value, old, schema);
    return value.flatMap((item, i) => check(item, schema.items, { path: `${path}[${i}]`, old: oldItems[i], budget }));
  }
  if (!isObject(value)) return [];
  const properties = isObject(schema.properties) ? schema.properties : {};
  const missing = ((schema.required as string[] | undefined) ?? []).filter((name) => lookup(value, name) === undefined);
  return [
    ...missing.map((name) => required(join(path, name))),
    ...Object.entries(value).flatMap(([name, inner]) =>
      check(inner, lookup(properties, name) ?? schema.additionalProperties, {
        path: join(path, name),
        old: childOf(old, name),
        budget,
      }),
    ),
  ];
}

/** The old value of each item: that with the same keys in a list of the type `map`, otherwise that at the same index. */
function correlatedItems(items: readonly unknown[], old: unknown, schema: JsonObject): readonly unknown[] {
  if (!Array.isArray(old)) return [];
  const keys = schema["x-kubernetes-list-map-keys"];
  if (!Array.isArray(keys)) return old;
  const keyOf = (item: unknown) => JSON.stringify(keys.map((key) => childOf(item, key)));
  const oldByKey = new Map(old.map((item) => [keyOf(item), item]));
  return items.map((item) => oldByKey.get(keyOf(item)));
}

const childOf = (container: unknown, key: string): unknown =>
  typeof container === "object" && container !== null ? lookup(container as JsonObject, key) : undefined;

const join = (path: string, name: string): string => (path === "" ? name : `${path}.${name}`);

/** The type of a JSON value in OpenAPI's terms. Whole numbers are integers. */
function kindOf(value: unknown): string {
  if (value === null) return "null";
  if (Array.isArray(value)) return "array";
  if (typeof value === "number") return Number.isInteger(value) ? "integer" : "number";
  return typeof value;
}

function typeError(value: unknown, schema: JsonObject, path: string): FieldError | undefined {
  const kind = kindOf(value);
  if (schema["x-kubernetes-int-or-string"] === true)
    return kind === "integer" || kind === "string" ? undefined : wrongTypeError(path, "integer,string", kind);
  const { type } = schema;
  if (typeof type !== "string" || type === "" || type === kind || (type === "number" && kind === "integer"))
    return undefined;
  return wrongTypeError(path, type, kind);
}

const wrongTypeError = (path: string, wanted: string, kind: string): FieldError =>
  invalid(path, kind, `${inBody(path)} must be of type ${wanted}: ${JSON.stringify(kind)}`);

const inBody = (path: string): string => `${path} in body`;

/** Returns an error that `value` breaks the rule, unless `isValid` is true. */
const errorUnless = (isValid: boolean, value: unknown, { path }: FieldContext, rule: string): FieldError | undefined =>
  isValid ? undefined : invalid(path, value, `${inBody(path)} should ${rule}`);

const length = (text: string): number => [...text].length;

/** By schema keyword: the kind of value that it applies to, and its check. `numberError` skips all but numbers. */
const rules: Readonly<Record<string, readonly [kind: string, test: Check]>> = {
  enum: [
    "any",
    (value: unknown, allowed: unknown[], { path }) =>
      allowed.some((each) => jsonEqual(each, value)) ? undefined : notSupported(path, value, allowed.map(enumText)),
  ],
  minimum: [
    "any",
    (value: unknown, min: number, context, { exclusiveMinimum }) =>
      exclusiveMinimum
        ? numberError(value, (number) => number > min, context, `be greater than ${min}`)
        : numberError(value, (number) => number >= min, context, `be greater than or equal to ${min}`),
  ],
  maximum: [
    "any",
    (value: unknown, max: number, context, { exclusiveMaximum }) =>
      exclusiveMaximum
        ? numberError(value, (number) => number < max, context, `be less than ${max}`)
        : numberError(value, (number) => number <= max, context, `be less than or equal to ${max}`),
  ],
  multipleOf: [
    "any",
    (value: unknown, factor: number, context) =>
      numberError(value, (number) => isMultiple(number, factor), context, `be a multiple of ${factor}`),
  ],
  minLength: [
    "string",
    (value: string, min: number, context) =>
      errorUnless(length(value) >= min, value, context, `be at least ${min} chars long`),
  ],
  maxLength: [
    "string",
    (value: string, max: number, { path }) => (length(value) <= max ? undefined : tooLong(path, max)),
  ],
  pattern: [
    "string",
    (value: string, pattern: string, context) => {
      const wanted = mismatchOf(pattern, value, context.budget);
      return errorUnless(wanted === undefined, value, context, wanted ?? "");
    },
  ],
  format: [
    "string",
    (value: string, format: string, { path }) =>
      lookup(formats, format)?.(value) === false
        ? invalid(path, value, `${inBody(path)} must be of type ${format}: ${JSON.stringify(value)}`)
        : undefined,
  ],
  minItems: [
    "array",
    (value: unknown[], min: number, context) =>
      errorUnless(value.length >= min, value.length, context, `have at least ${min} items`),
  ],
  maxItems: [
    "array",
    (value: unknown[], max: number, { path }) => (value.length <= max ? undefined : tooMany(path, value.length, max)),
  ],
  uniqueItems: [
    "array",
    (value: unknown[], isUnique: boolean, context) =>
      errorUnless(!isUnique || hasUniqueItems(value), value, context, "not contain duplicates"),
  ],
  minProperties: [
    "object",
    (value: object, min: number, context) =>
      errorUnless(
        Object.keys(value).length >= min,
        Object.keys(value).length,
        context,
        `have at least ${min} properties`,
      ),
  ],
  maxProperties: [
    "object",
    (value: object, max: number, { path }) =>
      Object.keys(value).length <= max ? undefined : tooMany(path, Object.keys(value).length, max),
  ],
};

const numberError = (value: unknown, holds: (value: number) => boolean, context: FieldContext, rule: string) =>
  typeof value === "number" ? errorUnless(holds(value), value, context, rule) : undefined;

const enumText = (value: unknown): string => (typeof value === "string" ? value : JSON.stringify(value));

const hasUniqueItems = (items: readonly unknown[]): boolean =>
  new Set(items.map((item) => JSON.stringify(item))).size === items.length;

const formats: Readonly<Record<string, (text: string) => boolean>> = {
  "date-time": (text) => /^\d{4}-\d\d-\d\d[Tt]\d\d:\d\d:\d\d(\.\d+)?([Zz]|[+-]\d\d:\d\d)$/.test(text),
  date: (text) => /^\d{4}-\d\d-\d\d$/.test(text),
  email: (text) => /^[^@\s]+@[^@\s]+$/.test(text),
  // Kubernetes allows leading zeros.
  ipv4: (text) => isIPv4(text.replace(/\b0+(?=\d)/g, "")),
  uuid: (text) => /^[0-9a-f]{8}-?[0-9a-f]{4}-?[0-9a-f]{4}-?[0-9a-f]{4}-?[0-9a-f]{12}$/i.test(text),
};

/** A fractional factor gets a tolerance, since 0.3 / 0.1 is not 3 in floating point. */
function isMultiple(number: number, factor: number): boolean {
  const quotient = number / factor;
  const tolerance = Number.isInteger(factor) ? 0 : 1e-9 * Math.abs(quotient);
  return Math.abs(quotient - Math.round(quotient)) <= tolerance;
}
