/** The kinds MutatingWebhookConfiguration and ValidatingWebhookConfiguration. `admission/` calls their webhooks. */
import { items, setDefaults } from "../defaulting.ts";
import { patchMergeKey } from "../merge-schema/merge-schema.ts";
import { subdomainProblems } from "../name-formats.ts";
import { ageColumn, count, nameColumn, printer, sizeOf } from "../print/columns.ts";
import type { Kind } from "../resources/kind.ts";
import type { ApiObject } from "../types.ts";
import { validateClientConfig } from "../validation/client-config.ts";
import { type FieldError, invalid, required } from "../validation/field-error.ts";
import { defaultMatching, defaultRules, validateConditions, validateRule } from "../validation/matching.ts";
import { distinct, each, isSet, oneOf } from "../validation/rules.ts";

export const validatingWebhookConfiguration: Kind = {
  apiVersion: "admissionregistration.k8s.io/v1",
  kind: "ValidatingWebhookConfiguration",
  plural: "validatingwebhookconfigurations",
  scope: "Cluster",
  categories: ["api-extensions"],
  hasGeneration: true,
  hasExpressions: true,
  mergeSchema: { webhooks: patchMergeKey("name", { fields: { matchConditions: patchMergeKey("name") } }) },
  defaults({ webhooks }) {
    for (const hook of items(webhooks)) defaultWebhook(hook);
  },
  validate: ({ webhooks }) => [
    ...each("webhooks", items(webhooks), validateWebhook),
    ...distinct("webhooks", items(webhooks), "name"),
  ],
  printer: printer<ApiObject>(
    nameColumn,
    count("Webhooks", ({ webhooks }) => sizeOf(webhooks)),
    ageColumn,
  ),
};

export const mutatingWebhookConfiguration: Kind = {
  ...validatingWebhookConfiguration,
  kind: "MutatingWebhookConfiguration",
  plural: "mutatingwebhookconfigurations",
  defaults({ webhooks }) {
    for (const hook of items(webhooks)) {
      defaultWebhook(hook);
      setDefaults(hook, { reinvocationPolicy: "Never" });
    }
  },
};

function defaultWebhook(hook: ApiObject): void {
  setDefaults(hook, { failurePolicy: "Fail", timeoutSeconds: 10 });
  defaultMatching(hook);
  if (hook.clientConfig?.service) setDefaults(hook.clientConfig.service, { port: 443 });
  defaultRules(hook.rules);
}

const reviewVersions = ["v1", "v1beta1"];

function validateWebhook(path: string, hook: ApiObject): FieldError[] {
  const versions = (hook.admissionReviewVersions as string[] | undefined) ?? [];
  const isKnown = versions.some((version) => reviewVersions.includes(version));
  const unknownVersionMessage = `must include at least one of ${reviewVersions.join(", ")}`;
  return [
    ...validateHookName(`${path}.name`, hook.name),
    ...each(`${path}.rules`, items(hook.rules), validateRule),
    ...oneOf(`${path}.failurePolicy`, hook.failurePolicy, ["Fail", "Ignore"]),
    ...oneOf(`${path}.matchPolicy`, hook.matchPolicy, ["Equivalent", "Exact"]),
    ...(hook.sideEffects === undefined
      ? [required(`${path}.sideEffects`, "must specify one of None, NoneOnDryRun")]
      : oneOf(`${path}.sideEffects`, hook.sideEffects, ["None", "NoneOnDryRun"])),
    ...oneOf(`${path}.reinvocationPolicy`, hook.reinvocationPolicy, ["IfNeeded", "Never"]),
    ...(hook.timeoutSeconds >= 1 && hook.timeoutSeconds <= 30
      ? []
      : [invalid(`${path}.timeoutSeconds`, hook.timeoutSeconds, "the timeout value must be between 1 and 30 seconds")]),
    ...validateClientConfig(`${path}.clientConfig`, hook.clientConfig),
    ...(versions.length === 0
      ? [required(`${path}.admissionReviewVersions`, `must specify one of ${reviewVersions.join(", ")}`)]
      : isKnown
        ? []
        : [invalid(`${path}.admissionReviewVersions`, versions, unknownVersionMessage)]),
    ...validateConditions(`${path}.matchConditions`, hook.matchConditions),
  ];
}

function validateHookName(field: string, name: unknown): FieldError[] {
  if (!isSet(name)) return [required(field)];
  const problems = subdomainProblems(String(name)).map((problem) => invalid(field, name, problem));
  const isShort = String(name).split(".").length < 3;
  return [
    ...problems,
    ...(isShort ? [invalid(field, name, "should be a domain with at least three segments separated by dots")] : []),
  ];
}
