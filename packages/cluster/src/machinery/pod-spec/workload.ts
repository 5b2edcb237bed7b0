/** Validation, warnings and merge rules that workloads such as Deployments and StatefulSets share. */

import type { ReplicaSet } from "kubernetes-types/apps/v1.js";
import type { PodTemplateSpec, ReplicationController } from "kubernetes-types/core/v1.js";
import { atomic, type MergeSchema, statusWithConditions } from "../merge-schema/merge-schema.ts";
import { ageColumn, containersColumn, count, imagesColumn, nameColumn } from "../print/columns.ts";
import { matchesSelector, selectorOf } from "../selectors.ts";
import type { ApiObject } from "../types.ts";
import { type FieldError, invalid, required } from "../validation/field-error.ts";
import { immutable, notNegative, oneOf } from "../validation/rules.ts";
import { validateSelector } from "../validation/selector.ts";
import { podTemplate } from "./merge-schema.ts";
import { warnOfTemplate } from "./security.ts";
import { validateTemplate } from "./validation.ts";
import { podWarnings } from "./warnings.ts";

export const workloadMergeSchema: Readonly<Record<string, MergeSchema>> = {
  spec: { fields: { selector: atomic, template: podTemplate } },
  status: statusWithConditions,
};

/** Warns if the pods would violate the security level of their namespace. */
export const warnOfPodSecurity = warnOfTemplate(({ spec }) => spec?.template);

export const templateWarnings = ({ spec }: ApiObject): readonly string[] =>
  spec?.template?.spec ? podWarnings(spec.template, "spec.template.") : [];

/** The rules that all workloads with a selector and a template share. `kind` is in lower case, as in the messages. */
export const validateWorkload = (spec: ApiObject, kind: string, template: ApiObject = spec.template): FieldError[] => [
  ...notNegative("spec.replicas", spec.replicas),
  ...notNegative("spec.minReadySeconds", spec.minReadySeconds),
  ...notNegative("spec.revisionHistoryLimit", spec.revisionHistoryLimit),
  ...validateTemplateSelector(spec, kind),
  ...validateTemplate("spec.template", template),
  ...oneOf("spec.template.spec.restartPolicy", spec.template?.spec?.restartPolicy, ["Always"]),
];

function validateTemplateSelector({ selector, template }: ApiObject, kind: string): FieldError[] {
  const labels = template?.metadata?.labels;
  const mismatchError = invalid(
    "spec.template.metadata.labels",
    labels ?? null,
    "`selector` does not match template `labels`",
  );
  if (!selector) return [required("spec.selector"), mismatchError];
  const malformed = validateSelector("spec.selector", selector);
  if (malformed.length > 0) return malformed;
  const requirements = selectorOf(selector);
  if (requirements.length === 0) return [invalid("spec.selector", selector, `empty selector is invalid for ${kind}`)];
  return matchesSelector(requirements, labels) ? [] : [mismatchError];
}

/** The selector finds the pods that a workload owns. If it changed, the workload would lose them. */
export const validateSelectorUnchanged = ({ spec }: ApiObject, old: ApiObject): FieldError[] =>
  immutable("spec.selector", spec.selector, old.spec.selector);

type Replicated = Pick<ReplicaSet | ReplicationController, "metadata" | "status"> & {
  readonly spec?: { readonly replicas?: number; readonly template?: PodTemplateSpec };
};

/** The columns of ReplicaSets and ReplicationControllers. */
export const replicaColumns = [
  nameColumn,
  count<Replicated>("Desired", ({ spec }) => spec?.replicas ?? 0),
  count<Replicated>("Current", ({ status }) => status?.replicas ?? 0),
  count<Replicated>("Ready", ({ status }) => status?.readyReplicas ?? 0),
  ageColumn,
  containersColumn,
  imagesColumn,
];
