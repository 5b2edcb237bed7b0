/** The Kubernetes kind PodDisruptionBudget: its validation, merge rules and columns in `kubectl get`. */
import type { PodDisruptionBudget } from "kubernetes-types/policy/v1.js";
import { atomic, statusWithConditions } from "../merge-schema/merge-schema.ts";
import { ageColumn, column, count, nameColumn, printer } from "../print/columns.ts";
import type { Kind } from "../resources/kind.ts";
import type { ApiObject } from "../types.ts";
import { type FieldError, invalid } from "../validation/field-error.ts";
import { oneOf, validateAmount } from "../validation/rules.ts";
import { validateSelector } from "../validation/selector.ts";
import { initStatus } from "./status.ts";

export const podDisruptionBudget: Kind = {
  apiVersion: "policy/v1",
  kind: "PodDisruptionBudget",
  plural: "poddisruptionbudgets",
  scope: "Namespaced",
  shortNames: ["pdb"],
  subresources: ["status"],
  hasGeneration: true,
  isVersionRequired: true,
  mergeSchema: { spec: { fields: { selector: atomic } }, status: statusWithConditions },
  prepare: initStatus({ disruptionsAllowed: 0, currentHealthy: 0, desiredHealthy: 0, expectedPods: 0 }),
  validate,
  printer: printer<PodDisruptionBudget>(
    nameColumn,
    column("Min Available", ({ spec }) => String(spec?.minAvailable ?? "N/A")),
    column("Max Unavailable", ({ spec }) => String(spec?.maxUnavailable ?? "N/A")),
    count("Allowed Disruptions", ({ status }) => status?.disruptionsAllowed ?? 0),
    ageColumn,
  ),
};

function validate({ spec = {} }: ApiObject): FieldError[] {
  const { minAvailable, maxUnavailable, unhealthyPodEvictionPolicy } = spec;
  if (minAvailable !== undefined && maxUnavailable !== undefined)
    return [invalid("spec", spec, "minAvailable and maxUnavailable cannot be both set")];
  return [
    ...validateAmount("spec.minAvailable", minAvailable, true),
    ...validateAmount("spec.maxUnavailable", maxUnavailable, true),
    ...validateSelector("spec.selector", spec.selector),
    ...oneOf("spec.unhealthyPodEvictionPolicy", unhealthyPodEvictionPolicy, ["AlwaysAllow", "IfHealthyBudget"]),
  ];
}
