/** Warnings about pod specs that use deprecated node labels. */
import { lookup } from "@coracle/base";
import { items } from "../defaulting.ts";
import type { ApiObject } from "../types.ts";

const deprecatedLabels: Readonly<Record<string, string>> = {
  "beta.kubernetes.io/arch": 'deprecated since v1.14; use "kubernetes.io/arch" instead',
  "beta.kubernetes.io/os": 'deprecated since v1.14; use "kubernetes.io/os" instead',
  "failure-domain.beta.kubernetes.io/region": 'deprecated since v1.17; use "topology.kubernetes.io/region" instead',
  "failure-domain.beta.kubernetes.io/zone": 'deprecated since v1.17; use "topology.kubernetes.io/zone" instead',
  "beta.kubernetes.io/instance-type": 'deprecated since v1.17; use "node.kubernetes.io/instance-type" instead',
};

export const labelWarning = (path: string, label: string): string[] =>
  lookup(deprecatedLabels, label) ? [`${path}: ${deprecatedLabels[label]}`] : [];

/** Accepts a single term or a list of them. */
export function nodeTermWarnings(path: string, terms: ApiObject | readonly ApiObject[] | undefined): string[] {
  if (Array.isArray(terms)) return terms.flatMap((term, i) => nodeTermWarnings(`${path}[${i}]`, term));
  return items((terms as ApiObject | undefined)?.matchExpressions).flatMap(({ key }, i) =>
    lookup(deprecatedLabels, key) ? [`${path}.matchExpressions[${i}].key: ${key} is ${deprecatedLabels[key]}`] : [],
  );
}
