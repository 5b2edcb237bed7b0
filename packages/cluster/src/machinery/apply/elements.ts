/** Path elements that identify the items of a list in `managedFields`, by key or by value. */
import { isObject, type JsonObject } from "../json.ts";
import type { ListMergeSchema } from "../merge-schema/merge-schema.ts";
import { badRequest } from "../resources/errors.ts";

export const fieldElement = (name: string): string => `f:${name}`;

/** The values of keys that an item leaves out. */
const commonDefaults: Readonly<Record<string, unknown>> = { protocol: "TCP" };

/** The path element of a list item. Throws BadRequest if the item lacks its key. */
export const itemElement = (list: ListMergeSchema, item: unknown): string =>
  list.isSet || !list.keys ? `v:${JSON.stringify(item)}` : `k:${JSON.stringify(keysOf(list, item))}`;

/**
 * The fields that identify a list item. In built-in kinds, a missing text counts as empty, so that validation can name
 * it. Throws BadRequest if an item of a custom kind lacks one.
 */
export function keysOf({ keys = [], keyDefaults }: ListMergeSchema, item: unknown): JsonObject {
  if (!isObject(item)) throw badRequest(`an item of a list that is keyed by ${keys.join(", ")} is not an object`);
  const entries = [...keys].sort().map((key) => {
    const value = item[key] ?? keyDefaults?.[key] ?? commonDefaults[key] ?? (keyDefaults ? undefined : "");
    if (value === undefined)
      throw badRequest(
        `associative list with keys has an element that omits key field ${JSON.stringify(key)} (and doesn't have default value)`,
      );
    return [key, value];
  });
  return Object.fromEntries(entries);
}

/** Whether each item of the list has its own owners. */
export const isAssociative = (list: ListMergeSchema | undefined): list is ListMergeSchema =>
  list?.isSet === true || list?.keys !== undefined;

export const itemsByElement = (list: ListMergeSchema, items: readonly unknown[]): Map<string, unknown> =>
  new Map(items.map((item) => [itemElement(list, item), item]));
