/**
 * How server-side apply changes values: it merges a configuration into an object, and removes what the configuration's
 * author no longer names.
 */
import { isObject, type JsonObject, jsonClone, setOwn } from "../json.ts";
import { interleave } from "../merge-schema/interleave.ts";
import { fieldOf, type ListMergeSchema, type MergeSchema } from "../merge-schema/merge-schema.ts";
import { fieldElement, isAssociative, itemElement, itemsByElement } from "./elements.ts";
import { elements, type FieldSet, isMember } from "./fields.ts";

/** Returns a new value: `live` with everything that `config` names. */
export function mergeConfig(live: unknown, config: unknown, schema: MergeSchema): unknown {
  if (isObject(config) && isObject(live) && !schema.isAtomic) return mergeMaps(live, config, schema);
  if (Array.isArray(config) && Array.isArray(live) && isAssociative(schema.list))
    return mergeLists(live, config, schema.list);
  return jsonClone(config);
}

function mergeMaps(live: JsonObject, config: JsonObject, schema: MergeSchema): JsonObject {
  // Copy only what `config` lacks; the rest is copied by the recursion. Copying all of `live` here would double the
  // work with every level.
  const others = Object.fromEntries(Object.entries(live).filter(([key]) => !Object.hasOwn(config, key)));
  const result = jsonClone(others);
  for (const key of Object.keys(config)) {
    const present = Object.hasOwn(live, key) ? live[key] : undefined;
    setOwn(result, key, mergeConfig(present, config[key], fieldOf(schema, key)));
  }
  return result;
}

/** The items of the configuration keep its order. Other items keep their place between them. */
function mergeLists(live: readonly unknown[], config: readonly unknown[], list: ListMergeSchema): unknown[] {
  const present = itemsByElement(list, live);
  const indexes = new Map([...present.keys()].map((element, index) => [element, index]));
  const named = new Set(config.map((item) => itemElement(list, item)));
  const indexOf = (item: unknown) => indexes.get(itemElement(list, item)) ?? live.length;
  const merged = config.map((item) => mergeConfig(present.get(itemElement(list, item)), item, list.item ?? {}));
  const others = live.filter((item) => !named.has(itemElement(list, item)));
  return interleave(jsonClone(others), merged, indexOf);
}

/**
 * Removes the fields `toRemove` from `value` in place, except those that somebody else owns too (`kept`). Whatever
 * becomes empty is removed as well.
 */
export function prune(value: unknown, toRemove: FieldSet, kept: FieldSet | undefined, schema: MergeSchema): unknown {
  if (Array.isArray(value)) return isAssociative(schema.list) ? pruneList(value, toRemove, kept, schema.list) : value;
  if (!isObject(value)) return value;
  for (const key of Object.keys(value)) {
    const rest = pruneChild(value[key], fieldElement(key), toRemove, kept, fieldOf(schema, key));
    if (rest === undefined) delete value[key];
    else value[key] = rest;
  }
  return value;
}

function pruneList(
  items: readonly unknown[],
  toRemove: FieldSet,
  kept: FieldSet | undefined,
  list: ListMergeSchema,
): unknown[] {
  const schema = list.item ?? {};
  return items
    .map((item) => pruneChild(item, itemElement(list, item), toRemove, kept, schema))
    .filter((item) => item !== undefined);
}

/** Returns undefined if the child is to be removed. */
function pruneChild(
  child: unknown,
  element: string,
  toRemove: FieldSet,
  kept: FieldSet | undefined,
  schema: MergeSchema,
): unknown {
  const fields = Object.hasOwn(toRemove, element) ? toRemove[element] : undefined;
  if (!fields) return child;
  const keptFields = kept && Object.hasOwn(kept, element) ? kept[element] : undefined;
  if (isMember(fields) && !keptFields) return undefined;
  if (elements(fields).length === 0) return child;
  const rest = prune(child, fields, keptFields, schema);
  return isEmpty(rest) && !keptFields ? undefined : rest;
}

const isEmpty = (value: unknown) =>
  (Array.isArray(value) && value.length === 0) || (isObject(value) && Object.keys(value).length === 0);
