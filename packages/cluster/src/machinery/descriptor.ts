/** What the API server and discovery need to know about a kind. */
export interface ResourceDescriptor {
  /** `""` for core. */
  readonly group: string;
  readonly version: string;
  readonly kind: string;
  /** Lower-case plural, as in URLs. */
  readonly plural: string;
  readonly singular: string;
  readonly shortNames: readonly string[];
  readonly namespaced: boolean;
  /** Contains `all` if `kubectl get all` lists the kind. */
  readonly categories: readonly string[];
  readonly verbs: readonly string[];
  readonly subresources: readonly string[];
  /** Whether the kind comes from a CustomResourceDefinition. */
  readonly isCustom?: boolean;
  /** Which fields the scale subresource reads and writes. Only for custom kinds. */
  readonly scale?: ScalePaths;
}

/** Fields as a definition names them, such as `.spec.replicas`. */
export interface ScalePaths {
  readonly specReplicasPath: string;
  readonly statusReplicasPath: string;
  /** The field that holds the label selector as text. */
  readonly labelSelectorPath?: string;
}

/** The registry's key of a resource: `plural` or `plural.group`. */
export type ResourceKey = string;
