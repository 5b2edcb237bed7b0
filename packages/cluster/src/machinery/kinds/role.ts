/** Roles and ClusterRoles: what their holders may do. */
import type { ClusterRole } from "kubernetes-types/rbac/v1.js";
import { items, setDefaults } from "../defaulting.ts";
import { createdColumn, nameColumn, printer } from "../print/columns.ts";
import type { Kind } from "../resources/kind.ts";
import type { ApiObject } from "../types.ts";
import { type FieldError, invalid, required } from "../validation/field-error.ts";
import { each, isSet } from "../validation/rules.ts";

export const role: Kind = {
  apiVersion: "rbac.authorization.k8s.io/v1",
  kind: "Role",
  plural: "roles",
  scope: "Namespaced",
  nameRule: "pathSegment",
  isCreatedByPut: true,
  // Kubernetes shows a role without rules in this way.
  defaults: (object) => void setDefaults(object, { rules: null }),
  validate: ({ rules }) => each("rules", items(rules), (path, rule) => validateRule(path, rule, true)),
  printer: printer<ClusterRole>(nameColumn, createdColumn),
};

export const clusterRole: Kind = {
  ...role,
  kind: "ClusterRole",
  plural: "clusterroles",
  scope: "Cluster",
  validate: validateClusterRole,
};

function validateClusterRole({ rules, aggregationRule }: ApiObject): FieldError[] {
  return [
    ...each("rules", items(rules), (path, rule) => validateRule(path, rule, false)),
    ...(aggregationRule && !isSet(aggregationRule.clusterRoleSelectors)
      ? [
          required(
            "aggregationRule.clusterRoleSelectors",
            "at least one clusterRoleSelector required if aggregationRule is non-nil",
          ),
        ]
      : []),
  ];
}

const validateRule = (path: string, rule: ApiObject, isNamespaced: boolean): FieldError[] => [
  ...(isSet(rule.verbs) ? [] : [required(`${path}.verbs`, "verbs must contain at least one value")]),
  ...(isSet(rule.nonResourceURLs) ? validateUrlRule(path, rule, isNamespaced) : validateResourceRule(path, rule)),
];

const validateResourceRule = (path: string, { apiGroups, resources }: ApiObject): FieldError[] => [
  ...(isSet(apiGroups) ? [] : [required(`${path}.apiGroups`, "resource rules must supply at least one api group")]),
  ...(isSet(resources) ? [] : [required(`${path}.resources`, "resource rules must supply at least one resource")]),
];

function validateUrlRule(path: string, rule: ApiObject, isNamespaced: boolean): FieldError[] {
  const field = `${path}.nonResourceURLs`;
  const isMixed = isSet(rule.apiGroups) || isSet(rule.resources) || isSet(rule.resourceNames);
  const mixed = "rules cannot apply to both regular resources and non-resource URLs";
  return [
    ...(isNamespaced
      ? [invalid(field, rule.nonResourceURLs, "namespaced rules cannot apply to non-resource URLs")]
      : []),
    ...(isMixed ? [invalid(field, rule.nonResourceURLs, mixed)] : []),
  ];
}
