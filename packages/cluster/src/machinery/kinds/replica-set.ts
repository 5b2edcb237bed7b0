/** The Kubernetes kind ReplicaSet: its defaults, validation and columns in `kubectl get`. */
import type { ReplicaSet } from "kubernetes-types/apps/v1.js";
import { fill, specOf } from "../fill.ts";
import { defaultTemplate } from "../pod-spec/defaults.ts";
import {
  keepsSelector,
  replicaColumns,
  templateWarnings,
  validateWorkload,
  warnOfPods,
  workloadShape,
} from "../pod-spec/workload.ts";
import { printer, selectorColumn } from "../print/columns.ts";
import type { Kind } from "../resources/kind.ts";
import { beginStatus } from "./status.ts";

export const replicaSet: Kind = {
  apiVersion: "apps/v1",
  kind: "ReplicaSet",
  plural: "replicasets",
  scope: "Namespaced",
  shortNames: ["rs"],
  categories: ["all"],
  subresources: ["scale", "status"],
  selectableFields: ["status.replicas"],
  hasGeneration: true,
  shape: workloadShape,
  defaults: (object) => defaultTemplate(fill(specOf(object), { replicas: 1 }).template),
  admit: warnOfPods,
  prepare: beginStatus({ replicas: 0 }),
  // Kubernetes' message names a deployment here.
  validate: ({ spec }) => validateWorkload(spec, "deployment"),
  validateUpdate: keepsSelector,
  warnings: templateWarnings,
  printer: printer<ReplicaSet>(...replicaColumns, selectorColumn),
};
