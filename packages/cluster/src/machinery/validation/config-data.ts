/** Validation of the data in ConfigMaps and Secrets. */
import { jsonEqual } from "../json.ts";
import type { ApiObject } from "../types.ts";
import { type FieldError, forbidden, invalid, required } from "./field-error.ts";
import { isSet } from "./rules.ts";

const KEY_PATTERN = /^[-._a-zA-Z0-9]+$/;
const KEY_PROBLEM =
  "a valid config key must consist of alphanumeric characters, '-', '_' or '.' (e.g. 'key.name',  or 'KEY_NAME',  or 'key-name', regex used for validation is '[-._a-zA-Z0-9]+')";
const MAX_KEY_LENGTH = 253;

export const MAX_DATA_BYTES = 1 << 20;

/** A key of a ConfigMap or Secret that something else refers to. */
export const configKey = (field: string, key: unknown): FieldError[] =>
  isSet(key) ? keyProblems(String(key)).map((problem) => invalid(field, key, problem)) : [required(field)];

function keyProblems(key: string): string[] {
  if (key.length > MAX_KEY_LENGTH) return [`must be no more than ${MAX_KEY_LENGTH} bytes`];
  if (!KEY_PATTERN.test(key)) return [KEY_PROBLEM];
  if (key === ".") return ["must not be '.'"];
  return key.startsWith("..") ? [key === ".." ? "must not be '..'" : "must not start with '..'"] : [];
}

export const validateKeys = (field: string, data: ApiObject = {}): FieldError[] =>
  Object.keys(data).flatMap((key) => keyProblems(key).map((problem) => invalid(`${field}[${key}]`, key, problem)));

/** In bytes. */
export const sizeOfData = (data: ApiObject = {}, encoding: "utf8" | "base64" = "utf8"): number =>
  Object.values(data).reduce((sum: number, value) => sum + Buffer.byteLength(String(value), encoding), 0);

/** Refuses changes of data that its author has declared immutable. */
export function validateImmutableData(object: ApiObject, old: ApiObject): FieldError[] {
  if (!old.immutable) return [];
  const fields = ["immutable", "data", "binaryData"].filter((field) => !jsonEqual(object[field], old[field]));
  return fields.map((field) => forbidden(field, "field is immutable when `immutable` is set"));
}
