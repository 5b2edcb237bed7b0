/** Computes the field sets of server-side apply: the fields that a value has, and those in which two values differ. */
import { isObject, type JsonObject, jsonEqual } from "../json.ts";
import { fieldOf, type ListMergeSchema, type MergeSchema } from "../merge-schema/merge-schema.ts";
import { fieldElement, isAssociative, itemElement, itemsByElement } from "./elements.ts";
import { type FieldSet, node, noFields } from "./fields.ts";

/** What a write did to an object. */
export interface Difference {
  readonly added: FieldSet;
  readonly modified: FieldSet;
  readonly removed: FieldSet;
}

/** The fields that an applied configuration names. A map that has fields is not a member itself; a list item is. */
export const fieldsOf = (value: unknown, schema: MergeSchema): FieldSet => fieldSetOf(value, schema, false);

/** Every object of a kind has these parts, so no write counts as adding them. */
const fixedStructs = new Set(["metadata", "spec", "status", "template", "strategy", "updateStrategy", "jobTemplate"]);

/**
 * With `includesParents`, a map that has fields counts as a field itself. Adding or removing a value affects the maps
 * in it too, whereas an applied configuration owns only the leaves that it names.
 */
function fieldSetOf(value: unknown, schema: MergeSchema, includesParents: boolean): FieldSet {
  const children: Record<string, FieldSet> = {};
  if (isObject(value) && !schema.isAtomic)
    for (const key in value)
      if (value[key] !== undefined)
        children[fieldElement(key)] = fieldSetOfField(value[key], fieldOf(schema, key), key, includesParents);
  if (Array.isArray(value) && isAssociative(schema.list))
    addItemFieldSets(value, schema.list, children, includesParents);
  return node(includesParents, children) ?? noFields;
}

function fieldSetOfField(value: unknown, schema: MergeSchema, key: string, includesParents: boolean): FieldSet {
  if (!includesParents || !fixedStructs.has(key) || !isObject(value)) return fieldSetOf(value, schema, includesParents);
  const { ".": _, ...rest } = fieldSetOf(value, schema, true);
  return rest;
}

function addItemFieldSets(
  items: readonly unknown[],
  list: ListMergeSchema,
  children: Record<string, FieldSet>,
  includesParents: boolean,
): void {
  for (const item of items) {
    const { ".": _, ...inner } = list.isSet ? noFields : fieldSetOf(item, list.item ?? {}, includesParents);
    children[itemElement(list, item)] = node(true, inner) as FieldSet;
  }
}

/** What one node contributes to the difference. A part without fields is absent. */
interface PartialDifference {
  added?: FieldSet;
  modified?: FieldSet;
  removed?: FieldSet;
}

export function differenceOf(before: JsonObject, after: JsonObject, schema: MergeSchema): Difference {
  const { added = noFields, modified = noFields, removed = noFields } = compareMaps(before, after, schema);
  return { added, modified, removed };
}

function compareValues(before: unknown, after: unknown, schema: MergeSchema, key = ""): PartialDifference {
  if (before === after) return {};
  if (before === undefined) return { added: fieldSetOfField(after, schema, key, true) };
  if (after === undefined) return { removed: fieldSetOfField(before, schema, key, true) };
  if (isObject(before) && isObject(after) && !schema.isAtomic) return compareMaps(before, after, schema);
  if (Array.isArray(before) && Array.isArray(after) && isAssociative(schema.list))
    return compareLists(before, after, schema.list);
  // As a child node, an empty FieldSet means "this field itself" (see fields.ts).
  return jsonEqual(before, after) ? {} : { modified: noFields };
}

function compareMaps(before: JsonObject, after: JsonObject, schema: MergeSchema): PartialDifference {
  const collector = new DifferenceCollector();
  for (const key in before)
    collector.add(fieldElement(key), compareValues(before[key], after[key], fieldOf(schema, key), key));
  for (const key in after)
    if (!Object.hasOwn(before, key))
      collector.add(fieldElement(key), compareValues(undefined, after[key], fieldOf(schema, key), key));
  return collector.parts;
}

function compareLists(before: readonly unknown[], after: readonly unknown[], list: ListMergeSchema): PartialDifference {
  const [old, next] = [itemsByElement(list, before), itemsByElement(list, after)];
  const collector = new DifferenceCollector();
  for (const element of new Set([...old.keys(), ...next.keys()]))
    collector.add(element, compareValues(old.get(element), next.get(element), list.item ?? {}));
  return collector.parts;
}

class DifferenceCollector {
  readonly parts: { [part in keyof PartialDifference]: Record<string, FieldSet> } = {};

  add(element: string, child: PartialDifference): void {
    for (const part of ["added", "modified", "removed"] as const) {
      const fields = child[part];
      if (!fields) continue;
      const children = this.parts[part] ?? {};
      children[element] = fields;
      this.parts[part] = children;
    }
  }
}
