/** The Kubernetes kind ReplicationController: its defaults, validation, merge rules and columns in `kubectl get`. */

import type { ReplicationController } from "kubernetes-types/core/v1.js";
import { fill, specOf } from "../fill.ts";
import { defaultTemplate } from "../pod-spec/defaults.ts";
import { replicaColumns, templateWarnings, validateWorkload, warnOfPods, workloadShape } from "../pod-spec/workload.ts";
import { formatLabels, printer, wide } from "../print/columns.ts";
import type { Kind } from "../resources/kind.ts";
import type { ApiObject } from "../types.ts";
import { type FieldError, required } from "../validation/field-error.ts";
import { beginStatus } from "./status.ts";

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
  shape: workloadShape,
  defaults,
  admit: warnOfPods,
  prepare: beginStatus({ replicas: 0 }),
  validate,
  warnings: templateWarnings,
  printer: printer<ReplicationController>(
    ...replicaColumns,
    wide("Selector", ({ spec }) => formatLabels(spec?.selector)),
  ),
};

/** The selector and the labels default to the labels of the template. */
function defaults(controller: ApiObject): void {
  const spec = fill(specOf(controller), { replicas: 1 });
  defaultTemplate(spec.template);
  const labels = spec.template?.metadata?.labels;
  if (labels) fill(spec, { selector: { ...labels } });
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
