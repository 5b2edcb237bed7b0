/** The Kubernetes kind ReplicationController: its defaults, merge rules and columns in `kubectl get`. */
import type { ReplicationController } from "kubernetes-types/core/v1.js";
import { fill, specOf } from "../fill.ts";
import { defaultTemplate } from "../pod-spec/defaults.ts";
import { replicaColumns, templateWarnings, warnOfPods, workloadShape } from "../pod-spec/workload.ts";
import { formatLabels, printer, wide } from "../print/columns.ts";
import type { Kind } from "../resources/kind.ts";
import type { ApiObject } from "../types.ts";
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
