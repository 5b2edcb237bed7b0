/** MutatingAdmissionPolicies, which change written objects by CEL, and their bindings. `admission/` evaluates them. */
import { lookup } from "@coracle/base";
import { items, setDefaults } from "../defaulting.ts";
import { patchMergeKey } from "../merge-schema/merge-schema.ts";
import type { Kind } from "../resources/kind.ts";
import type { ApiObject } from "../types.ts";
import { celSyntaxErrors } from "../validation/expressions.ts";
import { type FieldError, notSupported, required } from "../validation/field-error.ts";
import { defaultMatchResources, defaultPolicy, validatePolicy } from "../validation/matching.ts";
import { each, isSet, oneOf, present } from "../validation/rules.ts";

export const mutatingAdmissionPolicy: Kind = {
  apiVersion: "admissionregistration.k8s.io/v1",
  kind: "MutatingAdmissionPolicy",
  plural: "mutatingadmissionpolicies",
  scope: "Cluster",
  categories: ["api-extensions"],
  hasGeneration: true,
  hasExpressions: true,
  mergeSchema: { spec: { fields: { matchConditions: patchMergeKey("name") } } },
  defaults(policy) {
    defaultPolicy(policy);
    setDefaults(policy.spec, { reinvocationPolicy: "Never" });
  },
  validate,
};

export const mutatingAdmissionPolicyBinding: Kind = {
  apiVersion: "admissionregistration.k8s.io/v1",
  kind: "MutatingAdmissionPolicyBinding",
  plural: "mutatingadmissionpolicybindings",
  scope: "Cluster",
  categories: ["api-extensions"],
  hasGeneration: true,
  hasExpressions: true,
  defaults: ({ spec }) => defaultMatchResources(spec?.matchResources),
  validate: ({ spec = {} }) => present("spec.policyName", spec.policyName),
};

const patchFields: Readonly<Record<string, string>> = {
  ApplyConfiguration: "applyConfiguration",
  JSONPatch: "jsonPatch",
};

function validate({ spec }: ApiObject): FieldError[] {
  return [
    ...validatePolicy(spec),
    ...oneOf("spec.reinvocationPolicy", spec.reinvocationPolicy, ["IfNeeded", "Never"]),
    ...present("spec.mutations", spec.mutations),
    ...each("spec.mutations", items(spec.mutations), (path, mutation) => {
      const field = lookup(patchFields, mutation.patchType);
      if (field === undefined) return [notSupported(`${path}.patchType`, mutation.patchType, Object.keys(patchFields))];
      const { expression } = mutation[field] ?? {};
      const fieldPath = `${path}.${field}.expression`;
      return isSet(expression) ? celSyntaxErrors(fieldPath, expression) : [required(fieldPath)];
    }),
  ];
}
