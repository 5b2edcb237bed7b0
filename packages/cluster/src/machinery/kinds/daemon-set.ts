/** The Kubernetes kind DaemonSet: its defaults, validation and columns in `kubectl get`. */
import type { DaemonSet } from "kubernetes-types/apps/v1.js";
import { setDefaults, specOf } from "../defaulting.ts";
import { jsonEqual } from "../json.ts";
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
  formatLabels,
  imagesColumn,
  nameColumn,
  printer,
  selectorColumn,
} from "../print/columns.ts";
import type { Kind, WriteContext } from "../resources/kind.ts";
import type { ApiObject } from "../types.ts";
import { type FieldError, invalid, required } from "../validation/field-error.ts";
import { oneOf, validateAmount } from "../validation/rules.ts";
import { initStatus } from "./status.ts";

export const daemonSet: Kind = {
  apiVersion: "apps/v1",
  kind: "DaemonSet",
  plural: "daemonsets",
  scope: "Namespaced",
  shortNames: ["ds"],
  categories: ["all"],
  subresources: ["status"],
  hasGeneration: true,
  mergeSchema: workloadMergeSchema,
  defaults,
  admit: warnOfPodSecurity,
  prepare,
  validate,
  validateUpdate: validateSelectorUnchanged,
  warnings: templateWarnings,
  printer: printer<DaemonSet>(
    nameColumn,
    count("Desired", ({ status }) => status?.desiredNumberScheduled ?? 0),
    count("Current", ({ status }) => status?.currentNumberScheduled ?? 0),
    count("Ready", ({ status }) => status?.numberReady ?? 0),
    count("Up-to-date", ({ status }) => status?.updatedNumberScheduled ?? 0),
    count("Available", ({ status }) => status?.numberAvailable ?? 0),
    column("Node Selector", ({ spec }) => formatLabels(spec?.template?.spec?.nodeSelector)),
    ageColumn,
    containersColumn,
    imagesColumn,
    selectorColumn,
  ),
};

function defaults(set: ApiObject): void {
  const spec = setDefaults(specOf(set), { revisionHistoryLimit: 10, updateStrategy: {} });
  setDefaults(spec.updateStrategy, { type: "RollingUpdate" });
  if (spec.updateStrategy.type === "RollingUpdate")
    spec.updateStrategy.rollingUpdate = setDefaults(spec.updateStrategy.rollingUpdate ?? {}, {
      maxUnavailable: 1,
      maxSurge: 0,
    });
  defaultTemplate(spec.template);
}

const TEMPLATE_GENERATION = "deprecated.daemonset.template.generation";

const setInitialStatus = initStatus({
  currentNumberScheduled: 0,
  numberMisscheduled: 0,
  desiredNumberScheduled: 0,
  numberReady: 0,
});

/** Counts the template's changes in an annotation, as Kubernetes still does although revisions have replaced it. */
function prepare(set: ApiObject, _context: WriteContext, old?: ApiObject): void {
  const metadata = set.metadata!;
  const before = Number(old?.metadata?.annotations?.[TEMPLATE_GENERATION] ?? 0);
  const hasNewTemplate = !old || !jsonEqual(set.spec.template, old.spec.template);
  metadata.annotations = {
    ...metadata.annotations,
    [TEMPLATE_GENERATION]: String(hasNewTemplate ? before + 1 : before),
  };
  setInitialStatus(set);
}

function validate({ spec }: ApiObject): FieldError[] {
  return [
    ...validateWorkload(spec, "daemonset"),
    ...oneOf("spec.updateStrategy.type", spec.updateStrategy.type, ["RollingUpdate", "OnDelete"]),
    ...validateNodeUpdates("spec.updateStrategy.rollingUpdate", spec.updateStrategy.rollingUpdate ?? {}),
  ];
}

const isZero = (amount: unknown): boolean => amount === undefined || Number.parseInt(String(amount), 10) === 0;

/** A node updates either by ending its old pod first, or by starting the new one first. */
function validateNodeUpdates(path: string, { maxUnavailable, maxSurge }: ApiObject): FieldError[] {
  const errors = [
    ...validateAmount(`${path}.maxUnavailable`, maxUnavailable, true),
    ...validateAmount(`${path}.maxSurge`, maxSurge, true),
  ];
  if (!isZero(maxUnavailable) && !isZero(maxSurge))
    errors.push(invalid(`${path}.maxSurge`, maxSurge, "may not be set when maxUnavailable is non-zero"));
  if (maxUnavailable !== undefined && isZero(maxUnavailable) && isZero(maxSurge))
    errors.push(required(`${path}.maxUnavailable`, "cannot be 0 when maxSurge is 0"));
  return errors;
}
