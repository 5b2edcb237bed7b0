/**
 * Decodes the object of a request as its kind. An error names the kind, or quotes the patch that produced the object.
 */

import type { RequestOptions } from "../api-registry.ts";
import { DecodeError, type StatusError } from "../errors.ts";
import { findProblems } from "../fields/check.ts";
import type { FieldSchema } from "../fields/schema.ts";
import { badRequest } from "../resources/errors.ts";
import type { ResourceInfo } from "../resources/resource-info.ts";
import type { ApiObject } from "../types.ts";
import { invalid, invalidObject } from "../validation/field-error.ts";

export interface DecodeOptions extends Pick<RequestOptions, "fieldValidation" | "duplicates"> {
  /** Only for patches: how an error quotes the patch. */
  readonly quotePatch?: ((patched: ApiObject) => string) | undefined;
}

/**
 * Unknown fields are dropped. They and duplicate ones are warned about or refused, as the request asks. Throws
 * BadRequest, or Invalid for a patch.
 */
export function readFields(
  resource: ResourceInfo,
  draft: ApiObject,
  schema: FieldSchema,
  { fieldValidation, duplicates, quotePatch }: DecodeOptions,
  warn: (message: string) => void,
): void {
  const refuse = (why: string) => (quotePatch ? unpatchable(quotePatch(draft), why) : undecodable(resource, why));
  const problems = mapDecodeError(refuse, () => findProblems(draft, schema, duplicates));
  if (problems.length === 0) return;
  const messages = problems.map(({ message }) => message);
  if (fieldValidation === "Strict") throw refuse(`strict decoding error: ${messages.join(", ")}`);
  if (fieldValidation !== "Ignore") messages.forEach(warn);
  for (const { remove } of problems) remove?.();
}

/** Turns a DecodeError of `read` into the refusal that `refuse` makes. */
export function mapDecodeError<T>(refuse: (why: string) => StatusError, read: () => T): T {
  try {
    return read();
  } catch (error) {
    throw error instanceof DecodeError ? refuse(error.message) : error;
  }
}

export const undecodable = ({ kind, version }: ResourceInfo, why: string): StatusError =>
  badRequest(`${kind} in version ${JSON.stringify(version)} cannot be handled as a ${kind}: ${why}`);

const unpatchable = (quote: string, why: string) => invalidObject("", "", [invalid("patch", quote, why)]);
