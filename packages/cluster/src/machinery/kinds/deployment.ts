/** The Kubernetes kind Deployment: its defaults, validation and columns in `kubectl get`. */
import type { Deployment } from "kubernetes-types/apps/v1.js";
import { setDefaults, specOf } from "../defaulting.ts";
import { defaultTemplate } from "../pod-spec/defaults.ts";
import {
  templateWarnings,
  validateSelectorUnchanged,
  validateWorkload,
  warnOfPodSecurity,
  workloadMergeSchema,
} from "../pod-spec/workload.ts";
import {
  ageColumn,
  column,
  containersColumn,
  count,
  imagesColumn,
  nameColumn,
  printer,
  selectorColumn,
} from "../print/columns.ts";
import type { Kind } from "../resources/kind.ts";
import type { ApiObject } from "../types.ts";
import { type FieldError, forbidden, invalid } from "../validation/field-error.ts";
import { notNegative, oneOf, validateAmount } from "../validation/rules.ts";
import { initStatus } from "./status.ts";

export const deployment: Kind = {
  apiVersion: "apps/v1",
  kind: "Deployment",
  plural: "deployments",
  scope: "Namespaced",
  shortNames: ["deploy"],
  categories: ["all"],
  subresources: ["scale", "status"],
  hasGeneration: true,
  mergeSchema: workloadMergeSchema,
  defaults,
  admit: warnOfPodSecurity,
  prepare: initStatus(),
  validate,
  validateUpdate: validateSelectorUnchanged,
  warnings: templateWarnings,
  printer: printer<Deployment>(
    nameColumn,
    column("Ready", ({ spec, status }) => `${status?.readyReplicas ?? 0}/${spec?.replicas ?? 0}`),
    count("Up-to-date", ({ status }) => status?.updatedReplicas ?? 0),
    count("Available", ({ status }) => status?.availableReplicas ?? 0),
    ageColumn,
    containersColumn,
    imagesColumn,
    selectorColumn,
  ),
};

function defaults(object: ApiObject): void {
  const spec = setDefaults(specOf(object), {
    replicas: 1,
    revisionHistoryLimit: 10,
    progressDeadlineSeconds: 600,
    strategy: {},
  });
  setDefaults(spec.strategy, { type: "RollingUpdate" });
  if (spec.strategy.type === "RollingUpdate")
    spec.strategy.rollingUpdate = setDefaults(spec.strategy.rollingUpdate ?? {}, {
      maxSurge: "25%",
      maxUnavailable: "25%",
    });
  defaultTemplate(spec.template);
}

function validate({ spec }: ApiObject): FieldError[] {
  return [
    ...validateWorkload(spec, "deployment"),
    ...validateStrategy(spec.strategy),
    ...notNegative("spec.progressDeadlineSeconds", spec.progressDeadlineSeconds),
    ...(spec.progressDeadlineSeconds <= (spec.minReadySeconds ?? 0)
      ? [invalid("spec.progressDeadlineSeconds", spec.progressDeadlineSeconds, "must be greater than minReadySeconds")]
      : []),
  ];
}

function validateStrategy({ type, rollingUpdate }: ApiObject): FieldError[] {
  const field = "spec.strategy.rollingUpdate";
  const errors = oneOf("spec.strategy.type", type, ["Recreate", "RollingUpdate"]);
  if (type === "Recreate" && rollingUpdate)
    return [...errors, forbidden(field, "may not be specified when strategy `type` is 'Recreate'")];
  errors.push(...validateAmount(`${field}.maxUnavailable`, rollingUpdate?.maxUnavailable, true));
  errors.push(...validateAmount(`${field}.maxSurge`, rollingUpdate?.maxSurge));
  const isStuck = [0, "0%"].includes(rollingUpdate?.maxUnavailable) && [0, "0%"].includes(rollingUpdate?.maxSurge);
  if (!isStuck) return errors;
  return [
    ...errors,
    invalid(`${field}.maxUnavailable`, rollingUpdate.maxUnavailable, "may not be 0 when `maxSurge` is 0"),
  ];
}
