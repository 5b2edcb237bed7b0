/** ValidatingAdmissionPolicies, which deny writes by CEL, and their bindings. `admission/` evaluates them. */
import { items } from "../defaulting.ts";
import { patchMergeKey } from "../merge-schema/merge-schema.ts";
import { ageColumn, column, count, nameColumn, printer, sizeOf, UNSET } from "../print/columns.ts";
import type { Kind } from "../resources/kind.ts";
import type { ApiObject } from "../types.ts";
import { celSyntaxErrors } from "../validation/expressions.ts";
import { duplicate, type FieldError, invalid, required } from "../validation/field-error.ts";
import { defaultMatchResources, defaultPolicy, validatePolicy } from "../validation/matching.ts";
import { each, isSet, oneOf, present, repeatsIn } from "../validation/rules.ts";

export const validatingAdmissionPolicy: Kind = {
  apiVersion: "admissionregistration.k8s.io/v1",
  kind: "ValidatingAdmissionPolicy",
  plural: "validatingadmissionpolicies",
  scope: "Cluster",
  categories: ["api-extensions"],
  subresources: ["status"],
  hasGeneration: true,
  hasExpressions: true,
  mergeSchema: { spec: { fields: { matchConditions: patchMergeKey("name"), variables: patchMergeKey("name") } } },
  defaults: defaultPolicy,
  validate,
  printer: printer<ApiObject>(
    nameColumn,
    count("Validations", ({ spec }) => sizeOf(spec?.validations)),
    column("ParamKind", ({ spec }) =>
      spec?.paramKind ? `${spec.paramKind.apiVersion}/${spec.paramKind.kind}` : UNSET,
    ),
    ageColumn,
  ),
};

export const validatingAdmissionPolicyBinding: Kind = {
  apiVersion: "admissionregistration.k8s.io/v1",
  kind: "ValidatingAdmissionPolicyBinding",
  plural: "validatingadmissionpolicybindings",
  scope: "Cluster",
  categories: ["api-extensions"],
  hasGeneration: true,
  hasExpressions: true,
  defaults: ({ spec }) => defaultMatchResources(spec?.matchResources),
  validate: validateBinding,
  printer: printer<ApiObject>(
    nameColumn,
    column("PolicyName", ({ spec }) => spec?.policyName ?? ""),
    column("ParamRef", formatParameters),
    ageColumn,
  ),
};

function validate({ spec }: ApiObject): FieldError[] {
  const { validations, auditAnnotations } = spec;
  const hasRules = items(validations).length + items(auditAnnotations).length > 0;
  const noRulesMessage = "validations or auditAnnotations must be specified";
  return [
    ...validatePolicy(spec),
    ...(hasRules
      ? []
      : [required("spec.validations", noRulesMessage), required("spec.auditAnnotations", noRulesMessage)]),
    ...each("spec.validations", items(validations), (path, { expression, reason }) => [
      ...(isSet(expression)
        ? celSyntaxErrors(`${path}.expression`, expression)
        : [required(`${path}.expression`, "expression is not specified")]),
      ...oneOf(`${path}.reason`, reason, ["Forbidden", "Invalid", "RequestEntityTooLarge", "Unauthorized"]),
    ]),
  ];
}

const actions = ["Audit", "Deny", "Warn"];

function validateBinding({ spec = {} }: ApiObject): FieldError[] {
  const chosen = (spec.validationActions as string[] | undefined) ?? [];
  const repeats = repeatsIn(chosen);
  const field = "spec.validationActions";
  return [
    ...present("spec.policyName", spec.policyName),
    ...present(field, chosen),
    ...chosen.flatMap((action, index) => [
      ...oneOf(`${field}[${index}]`, action, actions),
      ...(repeats.has(index) ? [duplicate(`${field}[${index}]`, action)] : []),
    ]),
    ...(chosen.includes("Deny") && chosen.includes("Warn")
      ? [
          invalid(
            field,
            chosen,
            "must not contain both Deny and Warn (repeating the same validation failure information in the API response and headers serves no purpose)",
          ),
        ]
      : []),
  ];
}

function formatParameters({ spec }: ApiObject): string {
  const { name, namespace = "*", selector } = spec?.paramRef ?? {};
  if (name === undefined && selector === undefined) return UNSET;
  return name === undefined ? `${namespace}/${JSON.stringify(selector)}` : `${namespace}/${name}`;
}
