/** The types that describe API groups, versions and resources for discovery. */
import type { ResourceDescriptor } from "../machinery/descriptor.ts";

/** How discovery describes a subresource. */
export interface SubresourceDescriptor {
  /** The kind of its objects, if it is not that of the parent resource. */
  readonly kind?: { readonly group: string; readonly version: string; readonly kind: string };
  readonly verbs: readonly string[];
}

export type ServedSubresource = readonly [name: string, row: SubresourceDescriptor];

export interface ServedResource extends ResourceDescriptor {
  /** The subresources of a resource that an aggregated API server (APIService) serves. */
  readonly remoteSubresources?: readonly ServedSubresource[];
}

export interface ServedVersion {
  readonly version: string;
  readonly resources: readonly ServedResource[];
  /** Whether the version belongs to an aggregated API server that does not answer at the moment. */
  readonly isStale?: boolean;
}

export interface ServedGroup {
  readonly group: string;
  /** The preferred version comes first. */
  readonly versions: readonly ServedVersion[];
}
