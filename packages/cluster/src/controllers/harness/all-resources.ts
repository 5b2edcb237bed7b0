import type { ApiRegistry } from "../../machinery/api-registry.ts";
import { inBackground } from "../../machinery/background.ts";
import type { ResourceDescriptor } from "../../machinery/descriptor.ts";
import { keyOfResource } from "../../machinery/resources/resource-info.ts";
import type { ApiObject, Change } from "../../machinery/types.ts";

const DEFINITIONS = "customresourcedefinitions.apiextensions.k8s.io";

/**
 * Subscribes to every resource that the cluster serves, including those that custom resource definitions add later.
 * Events are excluded: they are the most numerous objects, but nobody owns them or waits for them.
 */
export function subscribeAll(
  registry: ApiRegistry,
  listener: (resource: ResourceDescriptor, change: Change<ApiObject>) => void,
): () => void {
  const subscriptions = new Map<string, () => void>();
  const isWatched = ({ plural, verbs }: ResourceDescriptor) => plural !== "events" && verbs.includes("watch");
  function subscribeNew(): void {
    for (const descriptor of registry.descriptors().filter(isWatched)) {
      const resource = keyOfResource(descriptor);
      if (subscriptions.has(resource)) continue;
      // Mark the resource as subscribed first, since the subscription delivers the present objects before it returns.
      subscriptions.set(resource, () => {});
      subscriptions.set(
        resource,
        registry.subscribe<string>(resource, (change) => {
          listener(descriptor, change);
          if (resource === DEFINITIONS) queueMicrotask(() => inBackground(subscribeNew));
        }),
      );
    }
  }
  subscribeNew();
  return () => {
    for (const unsubscribe of subscriptions.values()) unsubscribe();
  };
}
