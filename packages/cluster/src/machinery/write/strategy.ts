/** Runs a kind's hooks (defaults, admission, validation, allocation) on a draft, the object about to be stored. */

import { jsonClone, jsonEqual } from "../json.ts";
import type { Strategy, WriteContext } from "../resources/kind.ts";
import { qualifiedKind, type ResourceInfo } from "../resources/resource-info.ts";
import type { ApiObject, StoredObject } from "../types.ts";
import { type FieldError, invalidObject } from "../validation/field-error.ts";
import { validateMetadata } from "../validation/metadata.ts";
import { mapDecodeError, undecodable } from "./decoding.ts";
import type { Draft } from "./identity.ts";
import { ratchetedErrors, templateOf } from "./ratcheting.ts";

/** Throws BadRequest if the defaults find a value that they can't read. */
export const applyDefaults = (resource: ResourceInfo, draft: ApiObject): void =>
  mapDecodeError(
    (why) => undecodable(resource, why),
    () => resource.strategy.defaults?.(draft),
  );

/**
 * Applies the rules of the kind to a new object, or to one that replaces `old`. The hooks run in the order in which
 * `Strategy` lists them. Throws BadRequest, Forbidden or Invalid.
 */
export function applyStrategy(resource: ResourceInfo, draft: Draft, context: WriteContext, old?: StoredObject): void {
  const { admit, prepare, validate, allocate } = resource.strategy;
  applyDefaults(resource, draft);
  admit?.(draft, context, old);
  mapDecodeError(
    (why) => undecodable(resource, why),
    () => prepare?.(draft, context, old),
  );
  const findBaseline = () => old ?? templateOf(draft, context);
  throwIfInvalid(resource, draft, [
    ...validateMetadata(resource.strategy, draft, old),
    ...(validate ? ratchetedErrors((object) => validate(object, old), draft, findBaseline) : []),
    ...(old ? changeErrors(resource, draft, old, context) : []),
  ]);
  throwIfInvalid(resource, draft, allocate?.(draft, context) ?? []);
  if (!context.isInternal) for (const text of warningsOf(resource.strategy, draft, old)) context.warn(text);
}

/**
 * An earlier release may have stored the object with other defaults, which must not count as changes. So if the update
 * is refused, it is checked again against the stored object with this release's defaults applied.
 */
function changeErrors(
  resource: ResourceInfo,
  draft: Draft,
  old: StoredObject,
  context: WriteContext,
): readonly FieldError[] {
  const errorsSince = (known: ApiObject) => resource.strategy.validateUpdate?.(draft, known, context) ?? [];
  const errors = errorsSince(old);
  if (errors.length === 0) return errors;
  const current = jsonClone<ApiObject>(old);
  applyDefaults(resource, current);
  return errorsSince(current);
}

export function throwIfInvalid(resource: ResourceInfo, draft: Draft, errors: readonly FieldError[]): void {
  if (errors.length > 0) throw invalidObject(qualifiedKind(resource), draft.metadata.name ?? "", errors);
}

/** An update that leaves the spec unchanged gets no warnings: its author has seen them before. */
export const warningsOf = ({ warnings }: Strategy, object: ApiObject, old?: ApiObject): readonly string[] =>
  !warnings || (old && jsonEqual(object.spec, old.spec)) ? [] : warnings(object);
