/** Maps changes of watched objects to the keys that a controller must reconcile. */

import type { LabelSelector } from "kubernetes-types/meta/v1.js";
import type { ApiRegistry } from "../../machinery/api-registry.ts";
import type { ApiObject, Change, ResourceName, ResourceTypes, WithMetadata } from "../../machinery/types.ts";
import { controllerOf } from "./owners.ts";
import { selects } from "./selectors.ts";

/**
 * The namespace and name of an object. The namespace is `""` for cluster-scoped kinds. `resource` is only set if a
 * queue contains several kinds.
 */
export interface ObjectKey {
  readonly resource?: string;
  readonly namespace: string;
  readonly name: string;
}

/** Calls `add` with the keys of objects to reconcile. Returns the unsubscribe function. */
export type Watch = (registry: ApiRegistry, add: (key: string) => void) => () => void;

/** A key as text for the queue: `namespace/name` or `resource|namespace/name`. */
export const formatKey = ({ resource, namespace, name }: ObjectKey) =>
  resource ? `${resource}|${namespace}/${name}` : `${namespace}/${name}`;

export function parseKey(key: string): ObjectKey {
  const bar = key.indexOf("|");
  const slash = key.indexOf("/", bar);
  const resource = bar < 0 ? {} : { resource: key.slice(0, bar) };
  return { ...resource, namespace: key.slice(bar + 1, slash), name: key.slice(slash + 1) };
}

/** The key of an object as text for the queue. */
export const keyOf = ({ metadata }: WithMetadata) => `${metadata?.namespace ?? ""}/${metadata?.name ?? ""}`;

/** Watches a resource and reports the keys that `keys` returns for each change. */
export const watch =
  <R extends ResourceName>(
    resource: R,
    keys: (change: Change<ResourceTypes[R]>, registry: ApiRegistry) => Iterable<string>,
  ): Watch =>
  (registry, add) =>
    registry.subscribe<R>(resource, (change) => {
      for (const key of keys(change as Change<ResourceTypes[R]>, registry)) add(key);
    });

/** Watches the controller's own kind. */
export const watchSelf = (resource: ResourceName): Watch => watch(resource, ({ object }) => [keyOf(object)]);

/** Reports the owner of a changed child, both before and after the change. */
export const watchOwned = (resource: ResourceName, ownerKind: string): Watch =>
  watch(resource, ({ object, previous }) => ownerKeys([object, previous], ownerKind));

function ownerKeys(children: readonly (WithMetadata | undefined)[], ownerKind: string): string[] {
  const keys: string[] = [];
  for (const child of children) {
    const owner = child && controllerOf(child);
    if (owner?.kind === ownerKind) keys.push(`${child?.metadata?.namespace ?? ""}/${owner.name}`);
  }
  return keys;
}

/**
 * Reports the objects of `resource` whose selector matches the labels of the changed object, before or after the
 * change. They are in the same namespace, and may count the object or adopt it.
 */
export const watchSelected = (
  resource: ResourceName,
  selectorOf: (selecting: ApiObject) => LabelSelector | undefined,
  selected: ResourceName,
): Watch =>
  watch(selected, ({ object, previous }, registry) => {
    const { namespace } = object.metadata;
    const labels = [object.metadata.labels, previous?.metadata.labels];
    return registry
      .list<string>(resource, namespace ? { namespace } : {})
      .filter((selecting) => labels.some((each) => selects(selectorOf(selecting), each)))
      .map(keyOf);
  });

/**
 * Reports all objects of `resource` whenever any object of `cause` changes. For kinds with few objects that depend on
 * all objects of another kind.
 */
export const watchAll = (resource: ResourceName, cause: ResourceName): Watch =>
  watch(cause, (_, registry) => registry.list<string>(resource).map(keyOf));

/** Reports the same fixed keys for every change. */
export const watchAs = (resource: ResourceName, ...keys: readonly string[]): Watch => watch(resource, () => keys);

/** Reports the keys once at the start, for work that is needed even if there is nothing to watch yet. */
export const watchOnce =
  (...keys: readonly string[]): Watch =>
  (_, add) => {
    for (const key of keys) add(key);
    return () => {};
  };

/** The keys of the pods that are bound to a node. */
export const podsOnNode = (registry: ApiRegistry, { metadata }: WithMetadata): string[] =>
  registry
    .list("pods")
    .filter(({ spec }) => spec?.nodeName === metadata?.name)
    .map(keyOf);
