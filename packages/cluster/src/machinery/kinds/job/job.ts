/** The Kubernetes kind Job: its defaults, validation and columns in `kubectl get`. */
import type { Job } from "kubernetes-types/batch/v1.js";
import { items, setDefaults, specOf } from "../../defaulting.ts";
import { atomic, type MergeSchema, statusWithConditions } from "../../merge-schema/merge-schema.ts";
import { defaultTemplate } from "../../pod-spec/defaults.ts";
import { podTemplate } from "../../pod-spec/merge-schema.ts";
import { validateTemplate } from "../../pod-spec/validation.ts";
import { templateWarnings, warnOfPodSecurity } from "../../pod-spec/workload.ts";
import {
  ageColumn,
  column,
  containersColumn,
  imagesColumn,
  nameColumn,
  printer,
  selectorColumn,
} from "../../print/columns.ts";
import { humanDuration } from "../../print/duration.ts";
import type { Kind, WriteContext } from "../../resources/kind.ts";
import type { ApiObject } from "../../types.ts";
import { type FieldError, required } from "../../validation/field-error.ts";
import { immutable, notNegative, oneOf } from "../../validation/rules.ts";
import { initStatus } from "../status.ts";
import { validateJobPolicies } from "./policies.ts";

export const jobSpec: MergeSchema = { fields: { selector: atomic, template: podTemplate } };

export const job: Kind = {
  apiVersion: "batch/v1",
  kind: "Job",
  plural: "jobs",
  scope: "Namespaced",
  categories: ["all"],
  subresources: ["status"],
  selectableFields: ["status.successful"],
  fieldReaders: { "status.successful": ({ status }) => String(status?.succeeded ?? 0) },
  hasGeneration: true,
  propagation: "Orphan",
  mergeSchema: { spec: jobSpec, status: statusWithConditions },
  defaults,
  admit: warnOfPodSecurity,
  prepare,
  validate,
  validateUpdate,
  warnings: templateWarnings,
  printer: printer<Job>(
    nameColumn,
    column("Status", statusOf),
    column("Completions", completionsOf),
    column("Duration", durationOf),
    ageColumn,
    containersColumn,
    imagesColumn,
    selectorColumn,
  ),
};

function defaults(object: ApiObject): void {
  const spec = specOf(object);
  if (spec.completions === undefined && spec.parallelism === undefined) spec.completions = 1;
  setDefaults(spec, {
    parallelism: 1,
    backoffLimit: spec.backoffLimitPerIndex === undefined ? 6 : 2 ** 31 - 1,
    completionMode: "NonIndexed",
    suspend: false,
    manualSelector: false,
    podReplacementPolicy: spec.podFailurePolicy ? "Failed" : "TerminatingOrFailed",
  });
  for (const { onPodConditions } of items(spec.podFailurePolicy?.rules))
    for (const condition of items(onPodConditions)) setDefaults(condition, { status: "True" });
  defaultTemplate(spec.template);
}

const setInitialStatus = initStatus();

function prepare(object: ApiObject, _context: WriteContext, old?: ApiObject): void {
  if (!old) {
    generateSelector(object);
    copyLabels(object);
  }
  setInitialStatus(object);
}

/** As in Kubernetes, a job without labels has those of its pods. */
function copyLabels({ metadata, spec }: ApiObject): void {
  const labels = spec.template?.metadata?.labels;
  if (metadata && labels && Object.keys(metadata.labels ?? {}).length === 0) metadata.labels = { ...labels };
}

/** A job selects its own pods by its uid, unless its author chose a selector. */
function generateSelector({ metadata: { uid, name } = {}, spec }: ApiObject): void {
  if (spec.manualSelector || !spec.template) return;
  const { metadata = {} } = spec.template;
  const generatedLabels = {
    "batch.kubernetes.io/controller-uid": uid,
    "batch.kubernetes.io/job-name": name,
    "controller-uid": uid,
    "job-name": name,
  };
  spec.template.metadata = { ...metadata, labels: { ...metadata.labels, ...generatedLabels } };
  spec.selector ??= { matchLabels: { "batch.kubernetes.io/controller-uid": uid } };
}

function validate({ spec }: ApiObject): FieldError[] {
  return [
    ...notNegative("spec.parallelism", spec.parallelism),
    ...notNegative("spec.completions", spec.completions),
    ...notNegative("spec.backoffLimit", spec.backoffLimit),
    ...notNegative("spec.ttlSecondsAfterFinished", spec.ttlSecondsAfterFinished),
    ...notNegative("spec.activeDeadlineSeconds", spec.activeDeadlineSeconds),
    ...validateJobTemplate("spec.template", spec.template),
    ...oneOf("spec.completionMode", spec.completionMode, ["NonIndexed", "Indexed"]),
    ...(spec.completionMode === "Indexed" && spec.completions === undefined
      ? [required("spec.completions", "when completion mode is Indexed")]
      : []),
    ...validateJobPolicies(spec),
  ];
}

const allowedRestartPolicies = ["OnFailure", "Never"];

/**
 * The pods of a job must end, so the restart policy `Always` is not allowed. It is also the default of pods, so whoever
 * sets no policy is asked to choose one.
 */
export function validateJobTemplate(path: string, template: ApiObject | undefined): FieldError[] {
  const field = `${path}.spec.restartPolicy`;
  const policy = template?.spec?.restartPolicy;
  const wanted = `valid values: ${allowedRestartPolicies.map((each) => JSON.stringify(each)).join(", ")}`;
  return [
    ...validateTemplate(path, template),
    ...(policy === "Always" ? [required(field, wanted)] : oneOf(field, policy, allowedRestartPolicies)),
  ];
}

function validateUpdate({ spec }: ApiObject, old: ApiObject): FieldError[] {
  return [
    ...(spec.completionMode === "Indexed" ? [] : immutable("spec.completions", spec.completions, old.spec.completions)),
    ...immutable("spec.selector", spec.selector, old.spec.selector),
    ...(old.spec.suspend ? [] : immutable("spec.template", spec.template, old.spec.template)),
    ...immutable("spec.completionMode", spec.completionMode, old.spec.completionMode),
  ];
}

/** The conditions that show as the status; the first that is true counts. `""` stands for a job that is being deleted. */
const shownConditions = ["Complete", "Failed", "", "Suspended", "FailureTarget", "SuccessCriteriaMet"];

function statusOf({ metadata, status }: Job): string {
  const isTrue = (type: string) =>
    status?.conditions?.some((condition) => condition.type === type && condition.status === "True");
  for (const type of shownConditions) {
    if (type === "" && metadata?.deletionTimestamp) return "Terminating";
    if (type !== "" && isTrue(type)) return type;
  }
  return "Running";
}

function completionsOf({ spec, status }: Job): string {
  const succeeded = status?.succeeded ?? 0;
  if (spec?.completions !== undefined) return `${succeeded}/${spec.completions}`;
  const parallelism = spec?.parallelism ?? 0;
  return parallelism > 1 ? `${succeeded}/1 of ${parallelism}` : `${succeeded}/1`;
}

function durationOf({ status }: Job, now: number): string {
  if (!status?.startTime) return "";
  const end = status.completionTime ? Date.parse(status.completionTime) : now;
  return humanDuration(end - Date.parse(status.startTime));
}
