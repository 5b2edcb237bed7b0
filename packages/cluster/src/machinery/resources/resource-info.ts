/** What the registry knows about a served resource: a built-in kind, or one version of a custom kind. */

import type { ResourceDescriptor, ResourceKey } from "../descriptor.ts";
import type { FieldSchema } from "../fields/schema.ts";
import type { MergeSchema } from "../merge-schema/merge-schema.ts";
import type { Printer } from "../print/columns.ts";
import type { ApiObject } from "../types.ts";
import type { Strategy } from "./kind.ts";

export interface ResourceInfo extends ResourceDescriptor {
  readonly key: ResourceKey;
  readonly strategy: Strategy;
  /** How lists and maps of this kind merge. */
  readonly mergeSchema: MergeSchema;
  /** The columns of `kubectl get`. Absent for custom kinds, and for kinds that only show a name and a date. */
  readonly printer?: Printer;
  /** Whether its objects contain CEL expressions, or are checked by some. */
  readonly hasExpressions?: boolean;
  /** The version in which objects of a custom kind are stored. It may not be served. */
  readonly storageVersion?: string;
  /** The webhook that converts custom resources between versions. If absent, the versions only differ in name. */
  readonly converter?: ApiObject;
  /** The schema of its fields, if its definition has one. */
  readonly fields?: FieldSchema;
}

export const apiVersionOf = ({ group, version }: Pick<ResourceDescriptor, "group" | "version">): string =>
  group === "" ? version : `${group}/${version}`;

/** The name of a resource in Kubernetes' messages: `plural.group`, or `plural` for core. */
export const keyOfResource = ({ group, plural }: Pick<ResourceDescriptor, "group" | "plural">): ResourceKey =>
  group === "" ? plural : `${plural}.${group}`;

/** `Deployment.apps`, or just `Pod` for core. */
export const qualifiedKind = ({ group, kind }: Pick<ResourceDescriptor, "group" | "kind">): string =>
  group === "" ? kind : `${kind}.${group}`;
