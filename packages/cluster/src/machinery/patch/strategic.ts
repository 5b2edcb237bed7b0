/**
 * Strategic merge patch: a merge patch that merges the items of some lists by a key, and that can contain directives.
 * See "Update API Objects in Place Using kubectl patch" and the design document "Strategic merge patch" of Kubernetes.
 */
import { isObject, type JsonObject, jsonClone, jsonEqual, setOwn } from "../json.ts";
import { interleave } from "../merge-schema/interleave.ts";
import { fieldOf, type ListMergeSchema, type MergeSchema } from "../merge-schema/merge-schema.ts";
import { badPatch } from "./errors.ts";

const DIRECTIVE = "$patch";
const RETAIN_KEYS = "$retainKeys";
const DELETE_PREFIX = "$deleteFromPrimitiveList/";
const ORDER_PREFIX = "$setElementOrder/";

/** Merges `patch` into `target` in place. Returns `target` or its replacement. Bad directives throw BadRequest. */
export function applyStrategicPatch(target: JsonObject, patch: unknown, schema: MergeSchema): JsonObject {
  if (!isObject(patch)) throw badPatch("a strategic merge patch is an object");
  return mergeMap(target, patch, schema);
}

function mergeMap(target: JsonObject, patch: JsonObject, schema: MergeSchema): JsonObject {
  const action = patch[DIRECTIVE];
  if (action === "delete") return {};
  if (action === "replace") return mergeMap({}, without(patch, DIRECTIVE), schema);
  if (action !== undefined && action !== "merge")
    throw badPatch(`Unknown patch type: ${JSON.stringify(action)} found in a map`);
  retain(target, patch[RETAIN_KEYS]);
  const before = { ...target };
  for (const key of Object.keys(patch)) {
    if (key.startsWith(DELETE_PREFIX)) removeValues(target, key.slice(DELETE_PREFIX.length), patch[key]);
    else if (!key.startsWith("$")) mergeField(target, key, patch[key], fieldOf(schema, key));
  }
  for (const key of Object.keys(patch))
    if (key.startsWith(ORDER_PREFIX)) reorder(target, before, key.slice(ORDER_PREFIX.length), patch[key], schema);
  return target;
}

function mergeField(target: JsonObject, key: string, value: unknown, schema: MergeSchema): void {
  if (value === null) {
    delete target[key];
    return;
  }
  const old = Object.hasOwn(target, key) ? target[key] : undefined;
  setOwn(target, key, mergeValue(old, value, schema));
}

function mergeValue(old: unknown, value: unknown, schema: MergeSchema): unknown {
  if (isObject(value)) return mergeMap(isObject(old) ? old : {}, value, schema);
  if (!Array.isArray(value)) return value;
  const { list } = schema;
  const liveItems = Array.isArray(old) ? old : [];
  if (list?.mergeKey) return mergeItems(liveItems, value, list.mergeKey, list);
  if (list?.isSet) return sortMerged([...liveItems, ...value.filter(isNotIn(liveItems))], liveItems, value);
  return withoutDirectives(value);
}

/** Removes the `replace` directive, which a replaced list may still contain. */
const withoutDirectives = (list: readonly unknown[]) =>
  jsonClone(
    list.filter((item) => !(isObject(item) && item[DIRECTIVE] === "replace" && Object.keys(item).length === 1)),
  );

/** A predicate for values missing from the list. Strings and numbers, the usual items, are looked up in a Set. */
function isNotIn(list: readonly unknown[]): (value: unknown) => boolean {
  const items = new Set(list);
  const objectItems = list.filter((item) => typeof item === "object");
  return (value) => !items.has(value) && !objectItems.some((item) => jsonEqual(item, value));
}

function mergeItems(
  liveItems: readonly unknown[],
  patch: readonly unknown[],
  key: string,
  list: ListMergeSchema,
): unknown[] {
  const changes = patch.map((item) => requireObject(item, key));
  const isReplacement = changes.some((item) => item[DIRECTIVE] === "replace");
  const result = new KeyedList(isReplacement ? [] : liveItems, key);
  for (const change of changes) {
    if (change[DIRECTIVE] === "replace" && change[key] === undefined) continue;
    mergeItem(result, change, key, list.item ?? {});
  }
  const keptChanges = changes.filter((item) => item[DIRECTIVE] !== "delete");
  return sortMerged(result.items, isReplacement ? [] : liveItems, keptChanges, key);
}

/** A list that finds its items by key without a search. */
class KeyedList {
  /** Removed items are undefined. */
  readonly #items: (unknown | undefined)[];
  readonly #indexes = new Map<unknown, number>();

  constructor(items: readonly unknown[], key: string) {
    this.#items = [...items];
    for (const [index, item] of items.entries())
      if (isObject(item) && !this.#indexes.has(item[key])) this.#indexes.set(item[key], index);
  }

  get items(): unknown[] {
    return this.#items.filter((item) => item !== undefined);
  }

  get(id: unknown): JsonObject | undefined {
    const index = this.#indexes.get(id);
    return index === undefined ? undefined : (this.#items[index] as JsonObject);
  }

  /** Removes the item if it is undefined. */
  set(id: unknown, item: JsonObject | undefined): void {
    const index = this.#indexes.get(id) ?? this.#items.length;
    if (item !== undefined) this.#indexes.set(id, index);
    else if (!this.#indexes.delete(id)) return;
    this.#items[index] = item;
  }
}

function requireObject(item: unknown, key: string): JsonObject {
  if (!isObject(item)) throw badPatch(`an item of a list that is merged by ${key} is not an object`);
  return item;
}

function mergeItem(list: KeyedList, change: JsonObject, key: string, schema: MergeSchema): void {
  const keyValue = change[key];
  if (keyValue === undefined)
    throw badPatch(`map: ${JSON.stringify(change)} does not contain declared merge key: ${key}`);
  const isGone = change[DIRECTIVE] === "delete";
  list.set(keyValue, isGone ? undefined : mergeMap(list.get(keyValue) ?? {}, without(change, DIRECTIVE), schema));
}

function without(map: JsonObject, key: string): JsonObject {
  const { [key]: _, ...rest } = map;
  return rest;
}

/** Removes the fields that a `$retainKeys` directive does not list. */
function retain(target: JsonObject, kept: unknown): void {
  if (kept === undefined) return;
  if (!Array.isArray(kept)) throw badPatch(`${RETAIN_KEYS} is not a list`);
  for (const key of Object.keys(target).filter(isNotIn(kept))) delete target[key];
}

function removeValues(target: JsonObject, field: string, values: unknown): void {
  const list = target[field];
  if (Array.isArray(list) && Array.isArray(values)) target[field] = list.filter(isNotIn(values));
}

/** A `$setElementOrder` directive lists all items that its author knows of. */
function reorder(target: JsonObject, before: JsonObject, field: string, order: unknown, schema: MergeSchema): void {
  const list = target[field];
  if (!Array.isArray(order) || !Array.isArray(list)) return;
  const liveItems = before[field];
  target[field] = sortMerged(
    list,
    Array.isArray(liveItems) ? liveItems : [],
    order,
    fieldOf(schema, field).list?.mergeKey,
  );
}

/**
 * Puts a merged list into Kubernetes' order. Items named in `order` are sorted by it. The other items keep their
 * position relative to `liveItems` (the list before the patch), so they come after new items.
 */
function sortMerged(
  list: unknown[],
  liveItems: readonly unknown[],
  order: readonly unknown[],
  key?: string,
): unknown[] {
  const identity = (item: unknown) => JSON.stringify(key && isObject(item) ? item[key] : item);
  const indexesInOrder = firstIndexes(order.map(identity));
  const ordered = list
    .filter((item) => indexesInOrder.has(identity(item)))
    .sort((a, b) => indexesInOrder.get(identity(a))! - indexesInOrder.get(identity(b))!);
  const others = list.filter((item) => !indexesInOrder.has(identity(item)));
  const formerIndexes = firstIndexes(liveItems.map(identity));
  return interleave(others, ordered, (item) => formerIndexes.get(identity(item)) ?? -1);
}

/** If several items have the same key, such as two ports 53, the first one counts. */
function firstIndexes(identities: readonly string[]): ReadonlyMap<string, number> {
  const indexes = new Map<string, number>();
  for (const [index, identity] of identities.entries()) if (!indexes.has(identity)) indexes.set(identity, index);
  return indexes;
}
