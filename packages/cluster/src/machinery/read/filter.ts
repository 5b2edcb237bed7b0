/** Combines the label and field selectors of a request into one test. */
import { matchesFields, parseFieldSelector } from "../field-selectors.ts";
import type { ResourceInfo } from "../resources/resource-info.ts";
import { matchesSelector, parseSelector } from "../selectors.ts";
import type { ApiObject } from "../types.ts";

export interface FilterOptions {
  readonly namespace?: string;
  readonly labelSelector?: string;
  readonly fieldSelector?: string;
}

export type Filter = (object: ApiObject) => boolean;

/** Undefined if everything passes. Throws BadRequest if a selector does not parse. */
export function filterOf(
  resource: ResourceInfo,
  { namespace, labelSelector, fieldSelector }: FilterOptions,
): Filter | undefined {
  const labels = labelSelector ? parseSelector(labelSelector) : [];
  const fields = fieldSelector ? parseFieldSelector(fieldSelector, selectableFields(resource)) : [];
  if (labels.length + fields.length === 0 && !namespace) return undefined;
  return (object) =>
    isInNamespace(object, namespace) &&
    matchesSelector(labels, object.metadata?.labels) &&
    matchesFields(fields, object, resource.strategy.fieldReaders);
}

const isInNamespace = (object: ApiObject, namespace: string | undefined) =>
  !namespace || object.metadata?.namespace === namespace;

const selectableFields = ({ namespaced, strategy }: ResourceInfo) => [
  "metadata.name",
  ...(namespaced ? ["metadata.namespace"] : []),
  ...(strategy.selectableFields ?? []),
];
