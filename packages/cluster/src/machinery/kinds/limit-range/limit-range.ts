import { canonicalQuantities, items } from "../../defaulting.ts";
import { compareQuantities } from "../../quantity.ts";
import type { Kind } from "../../resources/kind.ts";
import type { ApiObject } from "../../types.ts";
import { type FieldError, invalid } from "../../validation/field-error.ts";
import { distinct, each, qualifiedName } from "../../validation/rules.ts";

/** The kind LimitRange. `bounds.ts` applies the ranges of a namespace to its new pods and claims. */
export const limitRange: Kind = {
  apiVersion: "v1",
  kind: "LimitRange",
  plural: "limitranges",
  scope: "Namespaced",
  shortNames: ["limits"],
  isCreatedByPut: true,
  defaults,
  validate,
};

/** As in Kubernetes, limits default to the maxima, and requests to the limits or minima. */
function defaults({ spec }: ApiObject): void {
  for (const item of items(spec?.limits)) {
    for (const field of ["max", "min", "default", "defaultRequest", "maxLimitRequestRatio"])
      canonicalQuantities(item[field]);
    if (item.type !== "Container") continue;
    item.default = { ...item.max, ...item.default };
    item.defaultRequest = { ...item.min, ...item.default, ...item.defaultRequest };
    for (const field of ["default", "defaultRequest"]) if (Object.keys(item[field]).length === 0) delete item[field];
  }
}

function validate({ spec }: ApiObject): FieldError[] {
  return [
    ...distinct("spec.limits", items(spec?.limits), "type"),
    ...each("spec.limits", items(spec?.limits), (path, item) => [
      ...qualifiedName(`${path}.type`, item.type),
      ...comparisons.flatMap((comparison) => validateOrder(path, item, comparison)),
    ]),
  ];
}

/** The first amount must not exceed the second. The error is about `field`, and quotes the amount of `shown`. */
interface Comparison {
  readonly lower: string;
  readonly upper: string;
  readonly field: string;
  readonly shown: string;
}

const fieldDescriptions: Readonly<Record<string, string>> = {
  min: "min value",
  max: "max value",
  default: "default value",
  defaultRequest: "default request value",
};

const comparisons: readonly Comparison[] = [
  { lower: "min", upper: "max", field: "min", shown: "min" },
  { lower: "min", upper: "defaultRequest", field: "defaultRequest", shown: "defaultRequest" },
  { lower: "defaultRequest", upper: "max", field: "defaultRequest", shown: "defaultRequest" },
  { lower: "defaultRequest", upper: "default", field: "defaultRequest", shown: "defaultRequest" },
  { lower: "min", upper: "default", field: "default", shown: "min" },
  { lower: "default", upper: "max", field: "default", shown: "max" },
];

function validateOrder(path: string, item: ApiObject, { lower, upper, field, shown }: Comparison): FieldError[] {
  const upperDescription =
    lower === "defaultRequest" && upper === "default" ? "default limit value" : fieldDescriptions[upper];
  return Object.entries((item[lower] ?? {}) as Record<string, string>).flatMap(([name, amount]) => {
    const other: string | undefined = item[upper]?.[name];
    if (other === undefined || compareQuantities(amount, other) <= 0) return [];
    const problem = `${fieldDescriptions[lower]} ${amount} is greater than ${upperDescription} ${other}`;
    return [invalid(`${path}.${field}[${name}]`, item[shown][name], problem)];
  });
}
