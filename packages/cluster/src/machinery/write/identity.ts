/** Checks that the body of a request matches its URL. */
import { dropNulls, isObject } from "../json.ts";
import { badRequest } from "../resources/errors.ts";
import { apiVersionOf, type ResourceInfo } from "../resources/resource-info.ts";
import type { ApiObject } from "../types.ts";

/** An object that is about to be stored. Its metadata exists. */
export type Draft = ApiObject & { metadata: NonNullable<ApiObject["metadata"]> };

/**
 * Checks apiVersion, kind and namespace against the request, and fills them in if absent. Returns the same fields, with
 * apiVersion and kind first. Throws BadRequest.
 */
export function withIdentity(resource: ResourceInfo, namespace: string, body: ApiObject): Draft {
  if (!isObject(body)) throw badRequest("the body of the request is not an object");
  const { apiVersion: givenVersion, kind: givenKind, metadata: givenMetadata, ...rest } = body;
  const apiVersion = apiVersionOf(resource);
  checkType(resource, apiVersion, givenVersion, givenKind);
  if (givenMetadata !== undefined && givenMetadata !== null && !isObject(givenMetadata))
    throw badRequest("metadata is not an object");
  const metadata = { ...givenMetadata };
  applyNamespace(resource, namespace, metadata);
  return { apiVersion, kind: resource.kind, metadata, ...rest };
}

/** For typed fields outside of the metadata, null means not set. Call this once unknown fields have been reported. */
export function dropNullFields(draft: Draft): void {
  const { metadata } = draft;
  // `dropNulls` works in place, so the metadata is taken out meanwhile, which keeps its nulls.
  draft.metadata = {};
  dropNulls(draft);
  draft.metadata = metadata;
}

function checkType(resource: ResourceInfo, apiVersion: string, givenVersion?: string, givenKind?: string): void {
  if (givenVersion && givenVersion !== apiVersion)
    throw badRequest(
      `the API version in the data (${givenVersion}) does not match the expected API version (${apiVersion})`,
    );
  if (givenKind && givenKind !== resource.kind)
    throw badRequest(
      `${givenKind} in version ${JSON.stringify(resource.version)} cannot be handled as a ${resource.kind}: the kind in the data does not match the resource`,
    );
}

function applyNamespace(resource: ResourceInfo, namespace: string, metadata: Draft["metadata"]): void {
  if (!resource.namespaced) {
    delete metadata.namespace;
    return;
  }
  if (metadata.namespace && metadata.namespace !== namespace)
    throw badRequest("the namespace of the provided object does not match the namespace sent on the request");
  metadata.namespace = namespace;
}

/** Throws BadRequest if the body names another object than the URL. Fills in an absent name. */
export function checkName(draft: Draft, name: string): void {
  draft.metadata.name ??= name;
  if (draft.metadata.name !== name)
    throw badRequest(`the name of the object (${draft.metadata.name}) does not match the name on the URL (${name})`);
}
