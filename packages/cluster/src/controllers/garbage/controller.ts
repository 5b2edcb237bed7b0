/** Kubernetes' garbage collector: deletes objects whose owners are gone, and does foreground and orphan deletion. */

import type { OwnerReference } from "kubernetes-types/meta/v1.js";
import type { ApiRegistry } from "../../machinery/api-registry.ts";
import type { ResourceDescriptor } from "../../machinery/descriptor.ts";
import { ignoreNotFound } from "../../machinery/errors.ts";
import { jsonEqual } from "../../machinery/json.ts";
import { apiVersionOf, keyOfResource } from "../../machinery/resources/resource-info.ts";
import type { ApiObject, Change, StoredObject } from "../../machinery/types.ts";
import { subscribeAll } from "../harness/all-resources.ts";
import type { Controller, ControllerContext } from "../harness/controller.ts";
import { isDeleting } from "../harness/owners.ts";
import { formatKey, type ObjectKey, type Watch } from "../harness/watch.ts";
import {
  blocksOwnerDeletion,
  decideGcAction,
  FOREGROUND_FINALIZER,
  isDeletingInForeground,
  isOrphaning,
  ORPHAN_FINALIZER,
  type OwnerState,
} from "./decide.ts";
import { type ObjectRef, OwnerGraph, ownersOf } from "./graph.ts";

const NAME = "garbage-collector";

export function garbageCollector({ registry }: ControllerContext): Controller {
  const graph = new OwnerGraph();

  async function reconcile({ resource = "", namespace, name }: ObjectKey): Promise<undefined> {
    const ref = { resource, namespace, name };
    const object = registry.get<string>(resource, namespace, name);
    if (!object) return undefined;
    if (isOrphaning(object)) return orphanDependents(registry, graph, ref, object);
    if (isDeletingInForeground(object)) return awaitDependents(registry, graph, ref, object);
    if (!isDeleting(object)) await collectIfOwnerless(registry, graph, ref, object);
    return undefined;
  }

  return { name: NAME, watches: [watchGraph(graph)], reconcile };
}

const refOf = (resource: ResourceDescriptor, { metadata }: StoredObject): ObjectRef => ({
  resource: keyOfResource(resource),
  namespace: metadata.namespace ?? "",
  name: metadata.name,
});

/** Watches all objects, keeps the graph up to date, and reports objects that may need work. */
const watchGraph =
  (graph: OwnerGraph): Watch =>
  (registry, add) =>
    subscribeAll(registry, (resource, change) => {
      const ref = refOf(resource, change.object);
      const { object, previous, type } = change;
      graph.update(ref, ownersOf(previous), type === "DELETED" ? [] : ownersOf(object));
      if (type === "DELETED") for (const each of affectedByDeletion(registry, graph, object)) add(formatKey(each));
      else if (affectsOwnership(change)) add(formatKey(ref));
      // Former owners may have waited for this object.
      if (previous && !jsonEqual(ownersOf(object), ownersOf(previous)))
        for (const owner of resolvedOwnersOf(registry, previous)) add(formatKey(owner));
    });

const affectsOwnership = ({ type, object, previous }: Change<ApiObject>) =>
  type === "ADDED"
    ? ownersOf(object).length > 0 || isDeleting(object)
    : !jsonEqual(ownersOf(object), ownersOf(previous)) ||
      object.metadata.deletionTimestamp !== previous?.metadata.deletionTimestamp ||
      !jsonEqual(object.metadata.finalizers, previous?.metadata.finalizers);

/** The object's dependents, which have lost an owner, and its owners, which may have waited for it to be deleted. */
function affectedByDeletion(registry: ApiRegistry, graph: OwnerGraph, object: StoredObject): ObjectRef[] {
  return [...graph.dependentsOf(object.metadata.uid), ...resolvedOwnersOf(registry, object)];
}

const resolvedOwnersOf = (registry: ApiRegistry, object: StoredObject): ObjectRef[] =>
  ownersOf(object).flatMap((reference) => resolveOwner(registry, reference, object.metadata.namespace ?? "") ?? []);

function resolveOwner(
  registry: ApiRegistry,
  { apiVersion, kind, name }: OwnerReference,
  namespace: string,
): ObjectRef | undefined {
  const descriptor = registry.descriptors().find((row) => row.kind === kind && apiVersionOf(row) === apiVersion);
  return descriptor && { resource: keyOfResource(descriptor), namespace: descriptor.namespaced ? namespace : "", name };
}

function ownerState(registry: ApiRegistry, reference: OwnerReference, namespace: string): OwnerState {
  const ref = resolveOwner(registry, reference, namespace);
  if (!ref) return "unknown";
  const owner = registry.get<string>(ref.resource, ref.namespace, ref.name);
  if (owner?.metadata.uid !== reference.uid) return "gone";
  return isDeletingInForeground(owner) ? "waiting" : "present";
}

async function collectIfOwnerless(
  registry: ApiRegistry,
  graph: OwnerGraph,
  ref: ObjectRef,
  object: StoredObject,
): Promise<void> {
  const { namespace = "", uid } = object.metadata;
  const owners = ownersOf(object).map((reference) => ({
    reference,
    state: ownerState(registry, reference, namespace),
  }));
  const action = decideGcAction(owners, graph.dependentsOf(uid).length > 0);
  if (action.do === "drop-owners") await dropOwners(registry, ref, action.uids);
  if (action.do === "delete" && action.propagationPolicy === "Foreground" && mayBeInCycle(registry, graph, uid))
    await unblockOwners(registry, ref);
  if (action.do === "delete")
    await registry
      .delete(ref.resource, ref.namespace, ref.name, {
        propagationPolicy: action.propagationPolicy,
        preconditions: { uid },
      })
      .catch(ignoreNotFound);
}

/**
 * Whether a dependent is itself in foreground deletion. It might then indirectly wait for this object, a deadlock. As
 * in Kubernetes, that possibility is enough to treat it as a cycle.
 */
const mayBeInCycle = (registry: ApiRegistry, graph: OwnerGraph, uid: string): boolean =>
  graph.dependentsOf(uid).some(({ resource, namespace, name }) => {
    const dependent = registry.get<string>(resource, namespace, name);
    return dependent !== undefined && isDeletingInForeground(dependent);
  });

const unblockOwners = (registry: ApiRegistry, { resource, namespace, name }: ObjectRef) =>
  registry.modify(resource, namespace, name, ({ metadata }) => {
    for (const owner of metadata?.ownerReferences ?? []) owner.blockOwnerDeletion = false;
  });

const dropOwners = (registry: ApiRegistry, { resource, namespace, name }: ObjectRef, uids: ReadonlySet<string>) =>
  registry.modify(resource, namespace, name, ({ metadata }) => {
    metadata!.ownerReferences = (metadata?.ownerReferences ?? []).filter(({ uid }) => !uids.has(uid));
  });

async function orphanDependents(
  registry: ApiRegistry,
  graph: OwnerGraph,
  ref: ObjectRef,
  owner: StoredObject,
): Promise<undefined> {
  const uids = new Set([owner.metadata.uid]);
  await Promise.all(graph.dependentsOf(owner.metadata.uid).map((dependent) => dropOwners(registry, dependent, uids)));
  await removeFinalizer(registry, ref, ORPHAN_FINALIZER);
}

/** Lets the owner be deleted when no blocking dependents are left. Until then, deletes its dependents. */
async function awaitDependents(
  registry: ApiRegistry,
  graph: OwnerGraph,
  ref: ObjectRef,
  owner: StoredObject,
): Promise<undefined> {
  const { uid } = owner.metadata;
  const refs = graph.dependentsOf(uid);
  const present = refs.flatMap((each) => {
    const object = registry.get<string>(each.resource, each.namespace, each.name);
    return object ? [{ ref: each, object }] : [];
  });
  if (!present.some(({ object }) => blocksOwnerDeletion(object, uid)))
    return removeFinalizer(registry, ref, FOREGROUND_FINALIZER);
  const staying = present.filter(({ object }) => !isDeleting(object));
  await Promise.all(staying.map(({ ref: each, object }) => collectIfOwnerless(registry, graph, each, object)));
}

async function removeFinalizer(
  registry: ApiRegistry,
  { resource, namespace, name }: ObjectRef,
  finalizer: string,
): Promise<undefined> {
  await registry.modify(resource, namespace, name, ({ metadata }) => {
    metadata!.finalizers = (metadata?.finalizers ?? []).filter((each) => each !== finalizer);
  });
}
