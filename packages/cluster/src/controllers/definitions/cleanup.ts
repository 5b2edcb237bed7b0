/** If a custom resource definition is being deleted, deletes all objects of its kind first, and then the definition. */

import { ignoreNotFound } from "../../machinery/errors.ts";
import { INSTANCES_FINALIZER } from "../../machinery/kinds/custom-resource-definition/custom-resource-definition.ts";
import { keyOfResource } from "../../machinery/resources/resource-info.ts";
import type { StoredObject } from "../../machinery/types.ts";
import type { Controller, ControllerContext } from "../harness/controller.ts";
import { isDeleting } from "../harness/owners.ts";
import { keyOf, type ObjectKey, type Watch } from "../harness/watch.ts";
import { syncFinalizer } from "../harness/writes.ts";

const RESOURCE: string = "customresourcedefinitions.apiextensions.k8s.io";
/** How often to check whether the objects are gone, in milliseconds. Objects with finalizers can take a while. */
const POLL_MS = 250;

const watchDefinitions: Watch = (registry, add) => registry.subscribe(RESOURCE, ({ object }) => add(keyOf(object)));

export function definitionCleanupController({ registry }: ControllerContext): Controller {
  async function reconcile({ name }: ObjectKey): Promise<number | undefined> {
    const definition = registry.get(RESOURCE, "", name);
    if (!definition || !isDeleting(definition) || !definition.metadata.finalizers?.includes(INSTANCES_FINALIZER))
      return undefined;
    const { group, names } = definition.spec ?? {};
    const instances = keyOfResource({ group, plural: names.plural });
    const items = registry.list(instances).filter((item) => !isDeleting(item));
    await Promise.all(items.map((item) => remove(instances, item)));
    if (registry.list(instances).length > 0) return POLL_MS;
    await syncFinalizer(registry, RESOURCE, definition, INSTANCES_FINALIZER);
    return undefined;
  }

  async function remove(instances: string, { metadata }: StoredObject): Promise<void> {
    await registry.delete(instances, metadata.namespace ?? "", metadata.name).catch(ignoreNotFound);
  }

  return { name: "customresourcedefinition-controller", watches: [watchDefinitions], reconcile };
}
