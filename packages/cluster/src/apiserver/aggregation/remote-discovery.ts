/** Caches the discovery documents of aggregated API servers, for as long as their APIServices exist. */

import type { Registry } from "../../machinery/types.ts";
import type { RemoteApi } from "../context.ts";
import type { ServedResource } from "../served.ts";

export class RemoteDiscovery {
  readonly #lists = new Map<string, readonly ServedResource[]>();
  readonly #registry: Registry;

  constructor(registry: Registry, stopping: AbortSignal) {
    this.#registry = registry;
    const stop = registry.subscribe("apiservices.apiregistration.k8s.io", ({ type, object }) => {
      if (type === "DELETED") this.#lists.delete(object.metadata.uid);
    });
    stopping.addEventListener("abort", stop, { once: true });
  }

  /** The number of cached documents. */
  get size(): number {
    return this.#lists.size;
  }

  of({ metadata }: RemoteApi): readonly ServedResource[] {
    return this.#lists.get(metadata.uid) ?? [];
  }

  /** The APIService may have been deleted during the request to its server. */
  set({ metadata: { name, uid } }: RemoteApi, resources: readonly ServedResource[]): void {
    const present = this.#registry.get("apiservices.apiregistration.k8s.io", "", name);
    if (present?.metadata.uid === uid) this.#lists.set(uid, resources);
  }
}
