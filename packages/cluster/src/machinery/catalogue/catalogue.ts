/** The resources that one cluster serves: the built-in kinds, and those that CustomResourceDefinitions add. */
import type { ResourceDescriptor, ResourceKey } from "../descriptor.ts";
import { badRequest } from "../resources/refusals.ts";
import { keyOfResource, type ResourceRow } from "../resources/row.ts";
import type { ApiObject } from "../types.ts";
import { builtInRows } from "./built-in.ts";
import { rowsOfDefinition } from "./custom.ts";

const builtInKeys = new Set(builtInRows.map(({ key }) => key));

export class Catalogue {
  readonly #rows = new Map<ResourceKey, readonly ResourceRow[]>();

  constructor() {
    for (const row of builtInRows) this.#rows.set(row.key, [row]);
  }

  /** Serves the resource of a definition. This replaces what the definition served before. */
  define(definition: ApiObject): void {
    const rows = rowsOfDefinition(definition);
    const [first] = rows;
    if (first && !builtInKeys.has(first.key)) this.#rows.set(first.key, rows);
  }

  /** Stops serving the resource of a definition. */
  forget(definition: ApiObject): void {
    const key = keyOfResource({ group: definition.spec.group, plural: definition.spec.names.plural });
    if (!builtInKeys.has(key)) this.#rows.delete(key);
  }

  rows(): readonly ResourceRow[] {
    return [...this.#rows.values()].flat();
  }

  find(group: string, version: string, plural: string): ResourceRow | undefined {
    return this.#rows.get(keyOfResource({ group, plural }))?.find((row) => row.version === version);
  }

  /** The row of a descriptor that came from `find` or `rows`. */
  rowOf(descriptor: ResourceDescriptor): ResourceRow {
    const row = this.find(descriptor.group, descriptor.version, descriptor.plural);
    if (!row) throw badRequest(`the server no longer serves ${keyOfResource(descriptor)}`);
    return row;
  }

  /** The row in which a resource is stored. Throws BadRequest if the resource is not served. */
  require(key: ResourceKey): ResourceRow {
    const row = this.#rows.get(key)?.[0];
    if (!row) throw badRequest(`the server does not serve the resource ${key}`);
    return row;
  }
}
