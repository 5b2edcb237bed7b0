/** Errors about single fields, in Kubernetes' words, and the Invalid status that contains them. */
import { type StatusCause, StatusError } from "../errors.ts";
import { isObject } from "../json.ts";

const titles = {
  FieldValueRequired: "Required value",
  FieldValueInvalid: "Invalid value",
  FieldValueNotSupported: "Unsupported value",
  FieldValueForbidden: "Forbidden",
  FieldValueDuplicate: "Duplicate value",
  FieldValueTooLong: "Too long",
  FieldValueTooMany: "Too many",
  FieldValueNotFound: "Not found",
} as const;

export interface FieldError {
  readonly reason: keyof typeof titles;
  readonly field: string;
  /** The message without the field's name. */
  readonly body: string;
}

/** Formats the refused value as Kubernetes does: text in quotes, everything else as JSON. */
const show = (value: unknown): string =>
  value === undefined || value === null ? "null" : JSON.stringify(value, (_, inner: unknown) => sortedMap(inner));

/** Go prints the keys of a map in order. An object with only text values is treated as a map, such as labels. */
function sortedMap(value: unknown): unknown {
  if (!isObject(value) || !Object.values(value).every((each) => typeof each === "string")) return value;
  return Object.fromEntries(Object.entries(value).sort(([a], [b]) => (a < b ? -1 : 1)));
}

const build = (reason: FieldError["reason"], field: string, value?: string, detail?: string): FieldError => ({
  reason,
  field,
  body: [titles[reason], value, detail].filter((part) => part !== undefined && part !== "").join(": "),
});

export const required = (field: string, detail = ""): FieldError =>
  build("FieldValueRequired", field, undefined, detail);
export const invalid = (field: string, value: unknown, detail: string): FieldError =>
  build("FieldValueInvalid", field, show(value), detail);
export const forbidden = (field: string, detail: string): FieldError =>
  build("FieldValueForbidden", field, undefined, detail);
export const duplicate = (field: string, value: unknown): FieldError =>
  build("FieldValueDuplicate", field, show(value));
export const notFound = (field: string, value: unknown): FieldError => build("FieldValueNotFound", field, show(value));
export const tooLong = (field: string, limit: number): FieldError =>
  build("FieldValueTooLong", field, undefined, `may not be more than ${limit} bytes`);
export const tooMany = (field: string, actual: number, limit: number): FieldError =>
  build("FieldValueTooMany", field, show(actual), `must have at most ${limit} item${limit === 1 ? "" : "s"}`);
export const notSupported = (field: string, value: unknown, supported: readonly string[]): FieldError =>
  build(
    "FieldValueNotSupported",
    field,
    show(value),
    `supported values: ${supported.map((item) => JSON.stringify(item)).join(", ")}`,
  );

const message = ({ field, body }: FieldError) => `${field}: ${body}`;

/** Nobody reads more errors than this, but a list of a million items could have as many. */
const MAX_ERRORS = 100;

/** A single error stands alone, and several are put in brackets. Repeated errors are listed once. */
const aggregate = (errors: readonly FieldError[], left: number) => {
  const messages = [...new Set(errors.map(message)), ...(left > 0 ? [`and ${left} more`] : [])];
  return messages.length === 1 ? messages[0] : `[${messages.join(", ")}]`;
};

/** `kind` includes the group, such as `StatefulSet.apps`. */
export function invalidObject(kind: string, name: string, all: readonly FieldError[]): StatusError {
  const errors = all.slice(0, MAX_ERRORS);
  const [shortKind = "", ...group] = kind.split(".");
  const causes: StatusCause[] = errors.map(({ reason, field, body }) => ({ reason, message: body, field }));
  const details = { name, kind: shortKind, ...(group.length > 0 && { group: group.join(".") }), causes };
  return new StatusError(
    "Invalid",
    `${kind} ${JSON.stringify(name)} is invalid: ${aggregate(errors, all.length - errors.length)}`,
    details,
  );
}
