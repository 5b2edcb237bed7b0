/**
 * The interface that defines a built-in kind. Each kind has a file or a folder in `kinds`, and a place in
 * `catalogue/built-in.ts`. Whatever a kind leaves out follows the rules that all kinds share.
 */

import type { AddressPlan, AddressRange } from "../address-plan.ts";
import type { ResourceDescriptor, ResourceKey } from "../descriptor.ts";
import type { FieldReaders } from "../field-selectors.ts";
import type { MergeSchema } from "../merge-schema/merge-schema.ts";
import type { Printer } from "../print/columns.ts";
import type { ApiObject, StoredObject } from "../types.ts";
import type { FieldError } from "../validation/field-error.ts";
import type { NameRule } from "../validation/metadata.ts";

/** What the hooks of a kind may read besides the object itself. */
export interface WriteContext {
  /** The object, including writes that are not durable yet. */
  latest(resource: ResourceKey, namespace: string, name: string): StoredObject | undefined;
  /** The objects of a namespace, including writes that are not durable yet. */
  listLatest(resource: ResourceKey, namespace: string): readonly StoredObject[];
  /** The committed objects of a resource in all namespaces. */
  list(resource: ResourceKey): readonly StoredObject[];
  readonly plan: AddressPlan;
  /** Milliseconds since the epoch. */
  readonly now: number;
  /** Whether the writer is a part of the cluster itself; only those may bind pods. */
  readonly isInternal: boolean;
  /** Hooks allocate addresses and ports here. */
  readonly allocations: Allocations;
  warn(message: string): void;
}

/** Addresses and node ports of Services. */
export interface Allocations {
  hasAddress(owner: string, address: string): boolean;
  /** Takes `wanted`, or a free address of the first range with one. Undefined if taken, reserved, or none is free. */
  takeAddress(
    owner: string,
    ranges: readonly AddressRange[],
    isReserved: (address: string) => boolean,
    wanted?: string,
  ): string | undefined;
  takeNodePort(owner: string, protocol: string, wanted?: number): number | undefined;
}

/**
 * The rules for writing objects of a kind. The hooks change the draft (the object to be stored) in place. They run in
 * the order in which they stand here. `old` is only set if an object is replaced.
 */
export interface Strategy {
  /** The fields that field selectors may use, besides metadata.name and metadata.namespace. */
  readonly selectableFields?: readonly string[];
  /** For selectable fields that are not at the path of their name, or not `""` if absent. */
  readonly fieldReaders?: FieldReaders;
  /** The rule for names. If absent, a name must be a DNS subdomain. */
  readonly nameRule?: NameRule;
  /** Whether the generation increases with every change outside metadata and status. */
  readonly hasGeneration?: boolean;
  /** Whether a replacement must name the version that it replaces. */
  readonly isVersionRequired?: boolean;
  /** Whether PUT creates a missing object. */
  readonly isCreatedByPut?: boolean;
  /** What happens to dependents if the request does not say. If absent, this is Background. */
  readonly propagation?: "Orphan";
  readonly defaults?: (object: ApiObject) => void;
  /** Throws Forbidden. Also runs after `subresourceRules`. */
  readonly admit?: (object: ApiObject, context: WriteContext, old?: ApiObject) => void;
  /** Sets the fields that the server computes, and keeps those that it set in the old object. May throw DecodeError. */
  readonly prepare?: (object: ApiObject, context: WriteContext, old?: ApiObject) => void;
  readonly validate?: (object: ApiObject, old?: ApiObject) => readonly FieldError[];
  readonly validateUpdate?: (object: ApiObject, old: ApiObject, context: WriteContext) => readonly FieldError[];
  /** Allocates addresses and ports, when nothing else can fail. */
  readonly allocate?: (object: ApiObject, context: WriteContext) => readonly FieldError[];
  /** Kubernetes' warnings about objects that are valid, but perhaps not what their author wants. */
  readonly warnings?: (object: ApiObject) => readonly string[];
  /** The rules of subresources that change more than the status. They replace `validate` and `validateUpdate`. */
  readonly subresourceRules?: Readonly<Record<string, (object: ApiObject, old: ApiObject) => readonly FieldError[]>>;
  readonly deletion?: DeletionRules;
}

/** What holds back the deletion of an object, besides the finalizers in its metadata. */
export interface DeletionRules {
  /** Why the object may not be deleted; undefined if it may. */
  readonly refusal?: (object: StoredObject) => string | undefined;
  /** The grace period, given that of the request. If absent, the object is removed at once. */
  readonly graceSeconds?: (object: ApiObject, requested: number | undefined) => number;
  /** Whether the object must remain for now, such as a Namespace with finalizers in its spec. */
  readonly isBlocked?: (object: ApiObject) => boolean;
  /** The finalizers that it gets when its deletion begins. */
  readonly finalizers?: (object: ApiObject, list: WriteContext["list"]) => readonly string[];
  /** Changes the object when its deletion begins. */
  readonly begin?: (draft: ApiObject) => void;
}

type DiscoveryFields = Partial<Pick<ResourceDescriptor, "shortNames" | "categories" | "subresources" | "verbs">>;

export interface Kind extends DiscoveryFields, Strategy {
  readonly apiVersion: string;
  readonly kind: string;
  /** Lower-case plural, as in URLs. */
  readonly plural: string;
  readonly scope: "Namespaced" | "Cluster";
  /** Whether its objects contain CEL expressions. */
  readonly hasExpressions?: true;
  /** How the lists and maps in its fields merge. `metadata` is the same for all kinds. */
  readonly mergeSchema?: Readonly<Record<string, MergeSchema>>;
  /** The columns of `kubectl get`. If absent, these are the name and the time of creation. */
  readonly printer?: Printer;
}
