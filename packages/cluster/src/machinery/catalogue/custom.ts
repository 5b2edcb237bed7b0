/** Builds the served resources, one for each version, from a CustomResourceDefinition. */

import { lookup } from "@coracle/base";
import { hasRules } from "../cel/load.ts";
import { items } from "../defaulting.ts";
import { schemaOfOpenApi } from "../fields/openapi.ts";
import { isObject, type JsonObject } from "../json.ts";
import { granular, listBy, type MergeSchema, metadata, setOfValues } from "../merge-schema/merge-schema.ts";
import type { Strategy } from "../resources/kind.ts";
import { keyOfResource, type ResourceInfo } from "../resources/resource-info.ts";
import type { ApiObject } from "../types.ts";
import { violations } from "../validation/structural.ts";
import { allVerbs } from "./built-in.ts";

/** One resource for each served version of the definition, the stored version first. */
export function resourcesOfDefinition({ spec }: ApiObject): readonly ResourceInfo[] {
  const versions = items(spec?.versions);
  const stored = versions.find(({ storage }) => storage)?.name;
  return versions
    .filter(({ served }) => served)
    .sort((a, b) => Number(b.storage ?? false) - Number(a.storage ?? false))
    .map((version) => resourceOfVersion(spec, version, stored ?? version.name));
}

function resourceOfVersion(
  { group, names, scope, conversion }: ApiObject,
  version: ApiObject,
  storageVersion: string,
): ResourceInfo {
  const { plural, kind, singular, shortNames = [], categories = [] } = names;
  const subresources = ["scale", "status"].filter((name) => isObject(version.subresources?.[name]));
  return {
    key: keyOfResource({ group, plural }),
    group,
    version: version.name,
    kind,
    plural,
    singular,
    shortNames,
    categories,
    namespaced: scope === "Namespaced",
    verbs: allVerbs,
    subresources,
    ...(subresources.includes("scale") && { scale: version.subresources.scale }),
    strategy: strategyOf(version),
    mergeSchema: objectMergeSchema(version.schema?.openAPIV3Schema),
    fields: schemaOfOpenApi(version.schema?.openAPIV3Schema),
    isCustom: true,
    storageVersion,
    ...(conversion?.strategy === "Webhook" && { converter: conversion.webhook ?? {} }),
    hasExpressions: hasRules(version.schema?.openAPIV3Schema),
  };
}

const strategyOf = ({ schema, selectableFields }: ApiObject): Strategy => ({
  hasGeneration: true,
  isVersionRequired: true,
  selectableFields: items(selectableFields).map(({ jsonPath }) => String(jsonPath).replace(/^\./, "")),
  defaults: (object) => applyDefaults(object, schema?.openAPIV3Schema),
  validate: (object, old) => violations(object, schema?.openAPIV3Schema, old),
});

const objectMergeSchema = (schema: unknown): MergeSchema => ({ fields: { ...mergeSchemaOf(schema).fields, metadata } });

/** `x-kubernetes-list-type` says how lists merge, and `x-kubernetes-map-type` how maps merge. */
function mergeSchemaOf(schema: unknown): MergeSchema {
  if (!isObject(schema)) return granular;
  if (schema["x-kubernetes-map-type"] === "atomic") return { isAtomic: true };
  if (schema["x-kubernetes-list-type"] === "set") return setOfValues;
  if (schema["x-kubernetes-list-type"] === "map") return keyedList(schema);
  const fields = isObject(schema.properties) ? schema.properties : {};
  const values = isObject(schema.additionalProperties) ? { values: mergeSchemaOf(schema.additionalProperties) } : {};
  return {
    fields: Object.fromEntries(Object.entries(fields).map(([name, field]) => [name, mergeSchemaOf(field)])),
    ...values,
  };
}

/** Fills in the `default`s of a structural schema. A null counts as absent, unless its field is `nullable`. */
function applyDefaults(value: unknown, schema: unknown): void {
  if (!isObject(schema)) return;
  if (Array.isArray(value)) for (const item of value) applyDefaults(item, schema.items);
  if (!isObject(value)) return;
  const properties = isObject(schema.properties) ? schema.properties : {};
  for (const name of Object.keys(isObject(schema.additionalProperties) ? { ...value, ...properties } : properties)) {
    const field = lookup(properties, name) ?? schema.additionalProperties;
    if (!isObject(field)) continue;
    if (value[name] === null && !field.nullable) delete value[name];
    if (value[name] === undefined && field.default !== undefined) value[name] = structuredClone(field.default);
    applyDefaults(lookup(value, name), field);
  }
}

function keyedList(schema: JsonObject): MergeSchema {
  const keys = (schema["x-kubernetes-list-map-keys"] as string[] | undefined) ?? [];
  const { list } = listBy(keys, mergeSchemaOf(schema.items));
  const fields = (schema.items as ApiObject | undefined)?.properties ?? {};
  return { list: { ...list, keyDefaults: Object.fromEntries(keys.map((key) => [key, fields[key]?.default])) } };
}
