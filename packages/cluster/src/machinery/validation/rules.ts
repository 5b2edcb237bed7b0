/**
 * Validation rules that many kinds use. Each returns the errors of one field. An absent field is valid, unless the rule
 * says otherwise.
 */
import { isIP } from "node:net";
import { jsonEqual } from "../json.ts";
import { labelProblems, labelValueProblems, qualifiedNameProblems, subdomainProblems } from "../name-formats.ts";
import { compareQuantities, isQuantity } from "../quantity.ts";
import type { ApiObject } from "../types.ts";
import { duplicate, type FieldError, invalid, notSupported, required } from "./field-error.ts";

export const isSet = (value: unknown): boolean =>
  value !== undefined && value !== null && value !== "" && !(Array.isArray(value) && value.length === 0);

export const present = (field: string, value: unknown, detail = ""): FieldError[] =>
  isSet(value) ? [] : [required(field, detail)];

export const oneOf = (field: string, value: unknown, supported: readonly string[]): FieldError[] =>
  value === undefined || supported.includes(value as string) ? [] : [notSupported(field, value, supported)];

export const notNegative = (field: string, value: unknown): FieldError[] =>
  value === undefined || Number(value) >= 0 ? [] : [invalid(field, value, "must be greater than or equal to 0")];

export function notNegativeQuantity(field: string, amount: unknown): FieldError[] {
  if (!isQuantity(amount)) return [invalid(field, amount, "must be a quantity")];
  return compareQuantities(amount as string, 0) < 0
    ? [invalid(field, amount, "must be greater than or equal to 0")]
    : [];
}

export const positive = (field: string, value: unknown): FieldError[] =>
  value === undefined || Number(value) > 0 ? [] : [invalid(field, value, "must be greater than 0")];

export const protocols = ["SCTP", "TCP", "UDP"];

const isPort = (value: unknown) => Number.isInteger(value) && Number(value) >= 1 && Number(value) <= 65535;

export const portNumber = (field: string, value: unknown): FieldError[] =>
  isPort(value) ? [] : [invalid(field, value ?? 0, "must be between 1 and 65535, inclusive")];

/** A port number, or the name of a container's port. */
export const portReference = (field: string, value: unknown): FieldError[] =>
  typeof value === "string" ? ianaServiceName(field, value) : portNumber(field, value);

export const portName = (field: string, value: unknown): FieldError[] =>
  isSet(value) ? ianaServiceName(field, String(value)) : [];

/** Container ports have names in the format of IANA service names. */
function ianaServiceName(field: string, name: string): FieldError[] {
  const problems = [
    ...(name.length > 15 ? ["must be no more than 15 characters"] : []),
    ...(/^[-a-z0-9]+$/.test(name) ? [] : ["must contain only alpha-numeric characters (a-z, 0-9), and hyphens (-)"]),
    ...(/[a-z]/.test(name) ? [] : ["must contain at least one letter (a-z)"]),
    ...(name.includes("--") ? ["must not contain consecutive hyphens"] : []),
    ...(/^-|-$/.test(name) ? ["must not begin or end with a hyphen"] : []),
  ];
  return problems.map((problem) => invalid(field, name, problem));
}

const PERCENT_PROBLEM =
  "a valid percent string must be a numeric string followed by an ending '%' (e.g. '1%',  or '93%', regex used for validation is '[0-9]+%')";

/** A count or a percentage. With `isAtMost100Percent`, the percentage must not exceed 100%. */
export function validateAmount(field: string, value: unknown, isAtMost100Percent = false): FieldError[] {
  if (typeof value !== "string") return notNegative(field, value);
  if (!/^\d+%$/.test(value)) return [invalid(field, value, PERCENT_PROBLEM)];
  return isAtMost100Percent && Number.parseInt(value, 10) > 100
    ? [invalid(field, value, "must not be greater than 100%")]
    : [];
}

const textRule =
  (problemsOf: (value: string) => readonly string[]) =>
  (field: string, value: unknown): FieldError[] =>
    problemsOf(String(value ?? "")).map((problem) => invalid(field, value ?? "", problem));

export const ipAddress = textRule((value) =>
  isIP(value) ? [] : ["must be a valid IP address, (e.g. 10.9.8.7 or 2001:db8::ffff)"],
);

/** The name of another object. */
export const objectName = textRule(subdomainProblems);
export const qualifiedName = textRule(qualifiedNameProblems);
export const labelValue = textRule(labelValueProblems);

/** A required DNS label. */
export const labelName = (field: string, value: unknown): FieldError[] =>
  isSet(value) ? labelProblems(String(value)).map((problem) => invalid(field, value, problem)) : [required(field)];

/** The indexes at which a value occurs again. */
export function repeatsIn(values: readonly unknown[]): ReadonlySet<number> {
  const seen = new Set<unknown>();
  const repeats = new Set<number>();
  for (const [index, value] of values.entries()) {
    if (seen.has(value)) repeats.add(index);
    seen.add(value);
  }
  return repeats;
}

/** No two items may have the same value of `key`. */
export function distinct(field: string, list: readonly ApiObject[], key: string): FieldError[] {
  const seen = new Set<unknown>();
  return list.flatMap((item, index) => {
    const value = item[key];
    if (!isSet(value)) return [];
    if (seen.has(value)) return [duplicate(`${field}[${index}].${key}`, value)];
    seen.add(value);
    return [];
  });
}

export const immutable = (field: string, value: unknown, old: unknown, detail = "field is immutable"): FieldError[] =>
  jsonEqual(value, old) ? [] : [invalid(field, value, detail)];

/** Applies a rule to each item of a list, and passes it the path of the item. */
export const each = (
  field: string,
  list: readonly ApiObject[],
  rules: (path: string, item: ApiObject) => readonly FieldError[],
): FieldError[] => list.flatMap((item, index) => rules(`${field}[${index}]`, item));

/** Applies a rule to each text of a list. The list may be absent. */
export const listed = (
  field: string,
  values: unknown,
  rule: (field: string, value: string) => FieldError[],
): FieldError[] =>
  ((values as string[] | undefined) ?? []).flatMap((value, index) => rule(`${field}[${index}]`, value));

/** A name in DNS, which may end with a dot. */
export function domainName(field: string, name: unknown): FieldError[] {
  const plain = String(name ?? "").replace(/\.$/, "");
  return plain === "" ? [required(field)] : subdomainProblems(plain).map((problem) => invalid(field, name, problem));
}

export const validateSpecUnchanged = ({ spec }: ApiObject, old: ApiObject): FieldError[] =>
  jsonEqual(spec, old.spec) ? [] : [invalid("spec", spec, "field is immutable")];
