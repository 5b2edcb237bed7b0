import type { ResourceQuota } from "kubernetes-types/core/v1.js";
import { canonicalQuantities } from "../../defaulting.ts";
import { qualifiedNameProblems } from "../../name-formats.ts";
import { ageColumn, column, nameColumn, printer } from "../../print/columns.ts";
import type { Kind } from "../../resources/kind.ts";
import type { ApiObject } from "../../types.ts";
import { type FieldError, invalid } from "../../validation/field-error.ts";
import { initStatus } from "../status.ts";

/** The kind ResourceQuota. `quota.ts` decides whether an object still fits into the quotas of its namespace. */
export const resourceQuota: Kind = {
  apiVersion: "v1",
  kind: "ResourceQuota",
  plural: "resourcequotas",
  scope: "Namespaced",
  shortNames: ["quota"],
  subresources: ["status"],
  defaults: ({ spec }) => canonicalQuantities(spec?.hard),
  prepare: initStatus(),
  validate,
  printer: printer<ResourceQuota>(
    nameColumn,
    column("Request", (quota) => formatUsage(quota, false)),
    column("Limit", (quota) => formatUsage(quota, true)),
    ageColumn,
  ),
};

const scopes = [
  "BestEffort",
  "CrossNamespacePodAffinity",
  "NotBestEffort",
  "NotTerminating",
  "PriorityClass",
  "Terminating",
  "VolumeAttributesClass",
];

const amounts = ["cpu", "memory", "ephemeral-storage"];
/** What a quota can limit, besides the resources whose names have a slash. */
const standardResources = new Set([
  ...amounts.flatMap((name) => [name, `requests.${name}`, `limits.${name}`]),
  "requests.storage",
  "pods",
  "services",
  "services.nodeports",
  "services.loadbalancers",
  "replicationcontrollers",
  "resourcequotas",
  "secrets",
  "configmaps",
  "persistentvolumeclaims",
]);

function validateResource(name: string): FieldError[] {
  const field = `spec.hard[${name}]`;
  const problems = qualifiedNameProblems(name).map((problem) => invalid(field, name, problem));
  if (problems.length > 0 || name.includes("/") || standardResources.has(name) || /^(requests\.)?hugepages-/.test(name))
    return problems;
  return [
    ...(name === "storage" ? [] : [invalid(field, name, "must be a standard resource type or fully qualified")]),
    invalid(field, name, "must be a standard resource for quota"),
  ];
}

const computeResources = new Set(["cpu", "memory"].flatMap((name) => [name, `requests.${name}`, `limits.${name}`]));

/** Whether a scope is combined with a resource that it can't limit. BestEffort pods can only be limited in number. */
const hasUnsupportedResource = (quotaScopes: readonly string[], names: readonly string[]): boolean =>
  quotaScopes
    .filter((scope) => scope !== "VolumeAttributesClass")
    .some((scope) =>
      names.some(
        (name) =>
          standardResources.has(name) && name !== "pods" && (scope === "BestEffort" || !computeResources.has(name)),
      ),
    );

function validate({ spec = {} }: ApiObject): FieldError[] {
  const quotaScopes: readonly string[] = spec.scopes ?? [];
  const isConflict = ["BestEffort", "Terminating"].some(
    (scope) => quotaScopes.includes(scope) && quotaScopes.includes(`Not${scope}`),
  );
  return [
    ...Object.keys(spec.hard ?? {}).flatMap(validateResource),
    ...(quotaScopes.every((scope) => scopes.includes(scope))
      ? []
      : [invalid("spec.scopes", quotaScopes, "unsupported scope")]),
    ...(hasUnsupportedResource(quotaScopes, Object.keys(spec.hard ?? {}))
      ? [invalid("spec.scopes", quotaScopes, "unsupported scope applied to resource")]
      : []),
    ...(isConflict ? [invalid("spec.scopes", quotaScopes, "conflicting scopes")] : []),
  ];
}

/** Formats the quota as `name: used/hard`, either for all limits or for everything else. */
function formatUsage({ status }: ResourceQuota, wantsLimits: boolean): string {
  return Object.keys(status?.hard ?? {})
    .filter((name) => name.startsWith("limits.") === wantsLimits)
    .sort()
    .map((name) => `${name}: ${status?.used?.[name] ?? "0"}/${status?.hard?.[name]}`)
    .join(", ");
}
