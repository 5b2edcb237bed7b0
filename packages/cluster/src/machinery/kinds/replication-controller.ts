/** The Kubernetes kind ReplicationController: its defaults, validation, merge rules and columns in `kubectl get`. */

import type { ReplicationController } from "kubernetes-types/core/v1.js";
import { setDefaults, specOf } from "../defaulting.ts";
import { defaultTemplate } from "../pod-spec/defaults.ts";
import {
  replicaColumns,
  templateWarnings,
  validateWorkload,
  warnOfPodSecurity,
  workloadMergeSchema,
} from "../pod-spec/workload.ts";
import { formatLabels, printer, wide } from "../print/columns.ts";
import type { Kind } from "../resources/kind.ts";
import type { ApiObject } from "../types.ts";
import { type FieldError, required } from "../validation/field-error.ts";
import { initStatus } from "./status.ts";

export const replicationController: Kind = {
  apiVersion: "v1",
  kind: "ReplicationController",
  plural: "replicationcontrollers",
  scope: "Namespaced",
  shortNames: ["rc"],
  categories: ["all"],
  subresources: ["scale", "status"],
  selectableFields: ["status.replicas"],
  hasGeneration: true,
  propagation: "Orphan",
  mergeSchema: workloadMergeSchema,
  defaults,
  admit: warnOfPodSecurity,
  prepare: initStatus({ replicas: 0 }),
  validate,
  warnings: templateWarnings,
  printer: printer<ReplicationController>(
    ...replicaColumns,
    wide("Selector", ({ spec }) => formatLabels(spec?.selector)),
  ),
};

/** The selector and the labels default to the labels of the template. */
function defaults(controller: ApiObject): void {
  const spec = setDefaults(specOf(controller), { replicas: 1 });
  defaultTemplate(spec.template);
  const labels = spec.template?.metadata?.labels;
  if (labels) setDefaults(spec, { selector: { ...labels } });
  if (labels && controller.metadata) controller.metadata.labels ??= { ...labels };
}

/** Unlike that of a ReplicaSet, the selector is a plain map of labels, and may change. */
function validate({ spec }: ApiObject): FieldError[] {
  const missing = [
    ...(Object.keys(spec.selector ?? {}).length > 0 ? [] : [required("spec.selector")]),
    ...(spec.template ? [] : [required("spec.template")]),
  ];
  if (missing.length > 0) return missing;
  return validateWorkload({ ...spec, selector: { matchLabels: spec.selector } }, "replicationcontroller");
}
