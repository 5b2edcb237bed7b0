/** The Kubernetes kind ReplicaSet: its defaults, validation and columns in `kubectl get`. */
import type { ReplicaSet } from "kubernetes-types/apps/v1.js";
import { setDefaults, specOf } from "../defaulting.ts";
import { defaultTemplate } from "../pod-spec/defaults.ts";
import {
  replicaColumns,
  templateWarnings,
  validateSelectorUnchanged,
  validateWorkload,
  warnOfPodSecurity,
  workloadMergeSchema,
} from "../pod-spec/workload.ts";
import { printer, selectorColumn } from "../print/columns.ts";
import type { Kind } from "../resources/kind.ts";
import { initStatus } from "./status.ts";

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
  mergeSchema: workloadMergeSchema,
  defaults: (object) => defaultTemplate(setDefaults(specOf(object), { replicas: 1 }).template),
  admit: warnOfPodSecurity,
  prepare: initStatus({ replicas: 0 }),
  // Kubernetes' message names a deployment here.
  validate: ({ spec }) => validateWorkload(spec, "deployment"),
  validateUpdate: validateSelectorUnchanged,
  warnings: templateWarnings,
  printer: printer<ReplicaSet>(...replicaColumns, selectorColumn),
};
