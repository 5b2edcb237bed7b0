/** The resources that one cluster serves: the built-in kinds, and those that CustomResourceDefinitions add. */
import type { ResourceDescriptor, ResourceKey } from "../descriptor.ts";
import { badRequest } from "../resources/errors.ts";
import { keyOfResource, type ResourceInfo } from "../resources/resource-info.ts";
import type { ApiObject } from "../types.ts";
import { builtInResources } from "./built-in.ts";
import { resourcesOfDefinition } from "./custom.ts";

const builtInKeys = new Set(builtInResources.map(({ key }) => key));

export class Catalogue {
  readonly #resources = new Map<ResourceKey, readonly ResourceInfo[]>();

  constructor() {
    for (const resource of builtInResources) this.#resources.set(resource.key, [resource]);
  }

  /** Serves the resource of a definition. This replaces what the definition served before. */
  define(definition: ApiObject): void {
    const resources = resourcesOfDefinition(definition);
    const [first] = resources;
    if (first && !builtInKeys.has(first.key)) this.#resources.set(first.key, resources);
  }

  /** Stops serving the resource of a definition. */
  forget(definition: ApiObject): void {
    const key = keyOfResource({ group: definition.spec.group, plural: definition.spec.names.plural });
    if (!builtInKeys.has(key)) this.#resources.delete(key);
  }

  resources(): readonly ResourceInfo[] {
    return [...this.#resources.values()].flat();
  }

  find(group: string, version: string, plural: string): ResourceInfo | undefined {
    return this.#resources.get(keyOfResource({ group, plural }))?.find((resource) => resource.version === version);
  }

  /** The full record of a descriptor that came from `find` or `resources`. */
  infoOf(descriptor: ResourceDescriptor): ResourceInfo {
    const resource = this.find(descriptor.group, descriptor.version, descriptor.plural);
    if (!resource) throw badRequest(`the server no longer serves ${keyOfResource(descriptor)}`);
    return resource;
  }

  /** The resource in its storage version. Throws BadRequest if the resource is not served. */
  require(key: ResourceKey): ResourceInfo {
    const resource = this.#resources.get(key)?.[0];
    if (!resource) throw badRequest(`the server does not serve the resource ${key}`);
    return resource;
  }
}
