/** Defaults and validation of the fields with which webhooks and admission policies select requests. */
import { items, setDefaults } from "../defaulting.ts";
import type { ApiObject } from "../types.ts";
import { celSyntaxErrors } from "./expressions.ts";
import { type FieldError, invalid, notSupported, required, tooMany } from "./field-error.ts";
import { distinct, each, isSet, oneOf, present } from "./rules.ts";

/** Sets the fields that webhooks and policies share. */
export function defaultMatching(target: ApiObject): void {
  setDefaults(target, { matchPolicy: "Equivalent", namespaceSelector: {}, objectSelector: {} });
}

export function defaultRules(rules: unknown): void {
  for (const rule of items(rules)) setDefaults(rule, { scope: "*" });
}

const operations = ["*", "CONNECT", "CREATE", "DELETE", "UPDATE"];

/** The list must not be empty, and `*` must be its only item if present. */
function wildcardOrList(field: string, list: unknown): FieldError[] {
  if (!Array.isArray(list) || list.length === 0) return [required(field)];
  return list.length > 1 && list.includes("*")
    ? [invalid(field, list, "if '*' is present, must not specify other values")]
    : [];
}

export const validateRule = (path: string, rule: ApiObject): FieldError[] => [
  ...wildcardOrList(`${path}.apiGroups`, rule.apiGroups),
  ...wildcardOrList(`${path}.apiVersions`, rule.apiVersions),
  ...(Array.isArray(rule.resources) && rule.resources.length > 0 ? [] : [required(`${path}.resources`)]),
  ...oneOf(`${path}.scope`, rule.scope, ["*", "Cluster", "Namespaced"]),
  ...wildcardOrList(`${path}.operations`, rule.operations),
  ...((rule.operations as unknown[] | undefined) ?? []).flatMap((operation, index) =>
    operations.includes(operation as string)
      ? []
      : [notSupported(`${path}.operations[${index}]`, operation, operations)],
  ),
];

/** The maximum in Kubernetes. */
const MAX_CONDITIONS = 64;

export const validateConditions = (field: string, conditions: unknown): FieldError[] => [
  ...(items(conditions).length > MAX_CONDITIONS ? [tooMany(field, items(conditions).length, MAX_CONDITIONS)] : []),
  ...each(field, items(conditions), (path, { name, expression }) => [
    ...present(`${path}.name`, name),
    ...(isSet(expression) ? celSyntaxErrors(`${path}.expression`, expression) : [required(`${path}.expression`)]),
  ]),
  ...distinct(field, items(conditions), "name"),
];

export function defaultMatchResources(match: ApiObject | undefined): void {
  if (!match) return;
  defaultMatching(match);
  defaultRules(match.resourceRules);
  defaultRules(match.excludeResourceRules);
}

export function defaultPolicy(policy: ApiObject): void {
  policy.spec ??= {};
  setDefaults(policy.spec, { failurePolicy: "Fail" });
  defaultMatchResources(policy.spec.matchConstraints);
}

/** The rules that both kinds of policies share. */
export function validatePolicy({
  matchConstraints,
  failurePolicy,
  matchConditions,
  variables,
}: ApiObject): FieldError[] {
  return [
    ...(matchConstraints ? present("spec.matchConstraints.resourceRules", matchConstraints.resourceRules) : []),
    ...(matchConstraints ? [] : [required("spec.matchConstraints")]),
    ...each("spec.matchConstraints.resourceRules", items(matchConstraints?.resourceRules), validateRule),
    ...oneOf("spec.failurePolicy", failurePolicy, ["Fail", "Ignore"]),
    ...validateConditions("spec.matchConditions", matchConditions),
    ...each("spec.variables", items(variables), (path, { expression }) =>
      isSet(expression) ? celSyntaxErrors(`${path}.expression`, expression) : [required(`${path}.expression`)],
    ),
  ];
}
