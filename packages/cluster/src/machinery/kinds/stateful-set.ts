/** The Kubernetes kind StatefulSet: its defaults, validation and columns in `kubectl get`. */
import type { StatefulSet } from "kubernetes-types/apps/v1.js";
import { items, setDefaults, specOf } from "../defaulting.ts";
import { jsonEqual } from "../json.ts";
import { defaultTemplate } from "../pod-spec/defaults.ts";
import { templateWarnings, validateWorkload, warnOfPodSecurity, workloadMergeSchema } from "../pod-spec/workload.ts";
import { ageColumn, column, containersColumn, imagesColumn, nameColumn, printer } from "../print/columns.ts";
import type { Kind } from "../resources/kind.ts";
import type { ApiObject } from "../types.ts";
import { type FieldError, forbidden } from "../validation/field-error.ts";
import { labelName, notNegative, oneOf } from "../validation/rules.ts";
import { defaultClaimSpec, validateClaimSpec } from "./persistent-volume-claim.ts";
import { initStatus } from "./status.ts";

export const statefulSet: Kind = {
  apiVersion: "apps/v1",
  kind: "StatefulSet",
  plural: "statefulsets",
  scope: "Namespaced",
  shortNames: ["sts"],
  categories: ["all"],
  subresources: ["scale", "status"],
  hasGeneration: true,
  mergeSchema: workloadMergeSchema,
  defaults,
  admit: warnOfPodSecurity,
  prepare: initStatus({ replicas: 0, availableReplicas: 0 }),
  validate,
  validateUpdate,
  warnings: templateWarnings,
  printer: printer<StatefulSet>(
    nameColumn,
    column("Ready", ({ spec, status }) => `${status?.readyReplicas ?? 0}/${spec?.replicas ?? 0}`),
    ageColumn,
    containersColumn,
    imagesColumn,
  ),
};

function defaults(set: ApiObject): void {
  const spec = setDefaults(specOf(set), {
    replicas: 1,
    podManagementPolicy: "OrderedReady",
    revisionHistoryLimit: 10,
    updateStrategy: {},
    persistentVolumeClaimRetentionPolicy: {},
  });
  setDefaults(spec.persistentVolumeClaimRetentionPolicy, { whenDeleted: "Retain", whenScaled: "Retain" });
  // Kubernetes adds the partition only if the type is not given.
  if (!spec.updateStrategy.type) setDefaults(spec.updateStrategy, { type: "RollingUpdate", rollingUpdate: {} });
  const { type, rollingUpdate } = spec.updateStrategy;
  if (type === "RollingUpdate" && rollingUpdate) setDefaults(rollingUpdate, { partition: 0 });
  defaultTemplate(spec.template);
  items(spec.volumeClaimTemplates).forEach(defaultClaimTemplate);
}

function defaultClaimTemplate(claim: ApiObject): void {
  setDefaults(claim, { apiVersion: "v1", kind: "PersistentVolumeClaim", status: {} });
  setDefaults(claim.status, { phase: "Pending" });
  claim.spec ??= {};
  defaultClaimSpec(claim.spec);
}

function validate({ spec }: ApiObject): FieldError[] {
  const { whenDeleted, whenScaled } = spec.persistentVolumeClaimRetentionPolicy ?? {};
  return [
    ...(spec.serviceName ? labelName("spec.serviceName", spec.serviceName) : []),
    ...oneOf("spec.podManagementPolicy", spec.podManagementPolicy, ["OrderedReady", "Parallel"]),
    ...oneOf("spec.updateStrategy.type", spec.updateStrategy.type, ["RollingUpdate", "OnDelete"]),
    ...notNegative("spec.updateStrategy.rollingUpdate.partition", spec.updateStrategy.rollingUpdate?.partition),
    ...notNegative("spec.ordinals.start", spec.ordinals?.start),
    ...oneOf("spec.persistentVolumeClaimRetentionPolicy.whenDeleted", whenDeleted, ["Delete", "Retain"]),
    ...oneOf("spec.persistentVolumeClaimRetentionPolicy.whenScaled", whenScaled, ["Delete", "Retain"]),
    ...validateWorkload(spec, "statefulset", withClaims(spec)),
    ...items(spec.volumeClaimTemplates).flatMap((claim, index) =>
      validateClaimSpec(`spec.volumeClaimTemplates[${index}].spec`, claim.spec),
    ),
  ];
}

/** The template with the claims as volumes, so that mounts of them validate. The claim's name is a placeholder. */
function withClaims({ template, volumeClaimTemplates }: ApiObject): ApiObject {
  const claims = items(volumeClaimTemplates).map(({ metadata }) => ({
    name: metadata?.name,
    persistentVolumeClaim: { claimName: "-" },
  }));
  if (claims.length === 0) return template;
  const own = items(template?.spec?.volumes).filter(({ name }) => !claims.some((claim) => claim.name === name));
  return { ...template, spec: { ...template?.spec, volumes: [...own, ...claims] } };
}

const changeable = [
  "replicas",
  "ordinals",
  "template",
  "updateStrategy",
  "revisionHistoryLimit",
  "persistentVolumeClaimRetentionPolicy",
  "minReadySeconds",
];

function validateUpdate({ spec }: ApiObject, old: ApiObject): FieldError[] {
  const fields = new Set([...Object.keys(spec), ...Object.keys(old.spec)]);
  const isFixed = [...fields].every((field) => changeable.includes(field) || jsonEqual(spec[field], old.spec[field]));
  const names = changeable
    .slice(0, -1)
    .map((field) => `'${field}'`)
    .join(", ");
  const detail = `updates to statefulset spec for fields other than ${names} and '${changeable.at(-1)}' are forbidden`;
  return isFixed ? [] : [forbidden("spec", detail)];
}
