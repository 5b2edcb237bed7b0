/** Helpers that fill in the defaults of API objects, and normalize their quantities. */
import { DecodeError } from "./errors.ts";
import { canonicalQuantity, isQuantity, QUANTITY_PATTERN } from "./quantity.ts";
import type { ApiObject } from "./types.ts";

/**
 * Sets the fields that are not set. An empty text counts as not set, as in Go. Default values that are objects must be
 * new ones, since they become part of the target.
 */
export function setDefaults(target: ApiObject, defaults: Readonly<Record<string, unknown>>): ApiObject {
  for (const key in defaults)
    if (target[key] === undefined || (target[key] === "" && !pointerFields.has(key))) target[key] = defaults[key];
  return target;
}

/** These fields are pointers in Go, so an empty string counts as set. It gets no default, and fails validation. */
const pointerFields: ReadonlySet<string> = new Set([
  "completionMode",
  "failurePolicy",
  "internalTrafficPolicy",
  "matchPolicy",
  "podReplacementPolicy",
  "reinvocationPolicy",
  "scope",
  "selectPolicy",
  "volumeBindingMode",
  "volumeMode",
]);

/** Returns `spec`, and creates it if it is absent. */
export function specOf(object: ApiObject): ApiObject {
  object.spec ??= {};
  return object.spec;
}

/** The items of a list. The list may be absent or, before validation, not be a list at all. */
export const items = (list: unknown): ApiObject[] =>
  Array.isArray(list) ? list.filter((item) => typeof item === "object" && item !== null) : [];

/** Rewrites quantities as Kubernetes stores them: `1000m` becomes `1`. Throws DecodeError. */
export function canonicalQuantities(amounts: ApiObject | undefined): void {
  for (const name in amounts) {
    checkQuantity(amounts[name]);
    amounts[name] = canonicalQuantity(amounts[name]);
  }
}

/** Throws DecodeError if the amount is not a quantity. */
export function checkQuantity(amount: unknown): void {
  if (!isQuantity(amount)) throw new DecodeError(`quantities must match the regular expression '${QUANTITY_PATTERN}'`);
}

export function defaultPortProtocols(ports: unknown): void {
  for (const port of items(ports)) setDefaults(port, { protocol: "TCP" });
}
