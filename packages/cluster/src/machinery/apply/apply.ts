/**
 * Server-side apply: the author says which fields it wants, and owns exactly those. A field that it named last time and
 * no longer names is removed, unless somebody else owns it too. Changing somebody else's field is a conflict unless
 * forced.
 */
import { dropNulls, isObject, type JsonObject } from "../json.ts";
import { badRequest } from "../resources/errors.ts";
import { apiVersionOf, type ResourceInfo } from "../resources/resource-info.ts";
import { timestamp } from "../time.ts";
import type { ApiObject } from "../types.ts";
import { differenceOf, fieldsOf } from "./compare.ts";
import { refuseConflicts } from "./conflicts.ts";
import { isEmptySet, subtract, union } from "./fields.ts";
import { entriesOf, fieldsOwnedBy, isSameOwner, ownerOf, takeFromOthers, withFields } from "./managers.ts";
import { mergeConfig, prune } from "./merge.ts";
import { ownableFields } from "./ownable.ts";
import { setEntries } from "./track.ts";

export interface ApplyOptions {
  readonly manager: string;
  readonly force: boolean;
  readonly subresource: string | undefined;
  readonly now: number;
}

/** Checks the form of an applied configuration and cleans it. Throws BadRequest. */
export function readConfig(resource: ResourceInfo, body: unknown): ApiObject {
  if (!isObject(body)) throw badRequest("an applied configuration is an object");
  const config = body as ApiObject;
  if (!config.apiVersion || !config.kind)
    throw badRequest("invalid object type: /, Kind=: apiVersion and kind must be set in an applied configuration");
  if (config.metadata?.managedFields) throw badRequest("metadata.managedFields must be nil");
  if (!resource.isCustom) dropNulls(config);
  return config;
}

/**
 * Returns a new draft: `live` with the configuration applied. `live` is undefined if the object does not exist yet.
 * Throws Conflict or BadRequest.
 */
export function applyConfig(
  resource: ResourceInfo,
  live: ApiObject | undefined,
  config: ApiObject,
  options: ApplyOptions,
): ApiObject {
  const { manager, force, subresource, now } = options;
  const schema = resource.mergeSchema;
  const owner = ownerOf(manager, "Apply", apiVersionOf(resource), subresource);
  const entries = entriesOf(live);
  const applied = fieldsOf(ownableFields(resource, config, subresource), schema);
  const merged = mergeConfig(live ?? {}, config, schema) as JsonObject;
  const others = entries.filter((entry) => !isSameOwner(entry, owner));
  const stillOwned = others.reduce((sum, entry) => union(sum, entry.fields), applied);
  prune(merged, subtract(fieldsOwnedBy(entries, owner), applied), stillOwned, schema);
  const before = live ? ownableFields(resource, live, subresource) : {};
  const { added, modified, removed } = differenceOf(
    before,
    ownableFields(resource, merged as ApiObject, subresource),
    schema,
  );
  if (!force) refuseConflicts(entries, owner, union(added, modified));
  const changed = union(union(added, modified), removed);
  const remainingEntries = takeFromOthers(entries, owner, changed);
  const draft = merged as ApiObject;
  setEntries(draft, withFields(remainingEntries, owner, applied, timestamp(now), !isEmptySet(changed)));
  return draft;
}
