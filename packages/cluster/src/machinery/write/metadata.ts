/** The metadata fields that only the server sets. */
import { randomUUID } from "node:crypto";
import { jsonEqual } from "../json.ts";
import type { ResourceInfo } from "../resources/resource-info.ts";
import { timestamp } from "../time.ts";
import type { ApiObject } from "../types.ts";
import type { Draft } from "./identity.ts";

/** Sets the metadata of a new object. Fields that only the server may set are discarded from the body. */
export function initMetadata(resource: ResourceInfo, draft: Draft, now: number): void {
  const { metadata } = draft;
  metadata.uid = randomUUID();
  metadata.creationTimestamp = timestamp(now);
  delete metadata.resourceVersion;
  delete metadata.selfLink;
  delete metadata.deletionTimestamp;
  delete metadata.deletionGracePeriodSeconds;
  if (resource.strategy.hasGeneration) metadata.generation = 1;
  else delete metadata.generation;
  dropEmpty(metadata);
}

const serverFields = [
  "uid",
  "creationTimestamp",
  "deletionTimestamp",
  "deletionGracePeriodSeconds",
  "generateName",
  "generation",
  "resourceVersion",
] as const;

/** Sets the metadata of a replaced object: the server's fields come from the old one. */
export function preserveMetadata(draft: Draft, old: ApiObject): void {
  const { metadata } = draft as { metadata: Record<string, unknown> };
  for (const field of serverFields) {
    const value = old.metadata?.[field];
    if (value === undefined) delete metadata[field];
    else metadata[field] = value;
  }
  delete metadata.selfLink;
  dropEmpty(metadata);
}

/** Like Kubernetes, omits empty maps and lists of metadata. */
function dropEmpty(metadata: object): void {
  for (const [field, value] of Object.entries(metadata)) {
    const isEmpty = value === null || (typeof value === "object" && Object.keys(value as object).length === 0);
    if (isEmpty) delete (metadata as Record<string, unknown>)[field];
  }
}

/**
 * Whether a change increases the generation: any does, except to metadata and status. In a custom resource without the
 * status subresource, `status` is a field like any other.
 */
export function raisesGeneration(resource: ResourceInfo, a: ApiObject, b: ApiObject): boolean {
  if (!resource.strategy.hasGeneration) return false;
  if (resource.isCustom && !resource.subresources.includes("status") && !jsonEqual(a.status, b.status)) return true;
  const { metadata: _metadataA, status: _statusA, ...restOfA } = a;
  const { metadata: _metadataB, status: _statusB, ...restOfB } = b;
  return !jsonEqual(restOfA, restOfB);
}
