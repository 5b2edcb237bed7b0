/** The Kubernetes kind CronJob: its defaults, validation and columns in `kubectl get`. */
import type { CronJob } from "kubernetes-types/batch/v1.js";
import { setDefaults, specOf } from "../../defaulting.ts";
import { metadata } from "../../merge-schema/merge-schema.ts";
import { defaultTemplate } from "../../pod-spec/defaults.ts";
import { warnOfTemplate } from "../../pod-spec/security.ts";
import { podWarnings } from "../../pod-spec/warnings.ts";
import {
  ageColumn,
  column,
  containersColumn,
  count,
  imagesColumn,
  NONE,
  nameColumn,
  printer,
  selectorColumn,
  UNSET,
  wide,
} from "../../print/columns.ts";
import { since } from "../../print/duration.ts";
import type { Kind } from "../../resources/kind.ts";
import type { ApiObject } from "../../types.ts";
import { type FieldError, invalid, required } from "../../validation/field-error.ts";
import { notNegative, oneOf } from "../../validation/rules.ts";
import { jobSpec, validateJobTemplate } from "../job/job.ts";
import { initStatus } from "../status.ts";
import { validateSchedule, validateTimeZone } from "./schedule.ts";

export const cronJob: Kind = {
  apiVersion: "batch/v1",
  kind: "CronJob",
  plural: "cronjobs",
  scope: "Namespaced",
  shortNames: ["cj"],
  categories: ["all"],
  subresources: ["status"],
  hasGeneration: true,
  mergeSchema: { spec: { fields: { jobTemplate: { fields: { metadata, spec: jobSpec } } } } },
  defaults,
  admit: warnOfTemplate(({ spec }) => spec?.jobTemplate?.spec?.template),
  prepare: initStatus(),
  validate,
  warnings: ({ spec }) => podWarnings(spec.jobTemplate.spec.template, "spec.jobTemplate.spec.template."),
  printer: printer<CronJob>(
    nameColumn,
    column("Schedule", ({ spec }) => spec?.schedule ?? ""),
    column("Timezone", ({ spec }) => spec?.timeZone ?? NONE),
    column("Suspend", ({ spec }) => formatBoolean(spec?.suspend)),
    count("Active", ({ status }) => status?.active?.length ?? 0),
    column("Last Schedule", ({ status }, now) =>
      status?.lastScheduleTime ? since(status.lastScheduleTime, now) : NONE,
    ),
    ageColumn,
    wide("Containers", ({ spec }, now) => containersColumn.cell(spec?.jobTemplate ?? {}, now)),
    wide("Images", ({ spec }, now) => imagesColumn.cell(spec?.jobTemplate ?? {}, now)),
    wide("Selector", ({ spec }, now) => selectorColumn.cell(spec?.jobTemplate ?? {}, now)),
  ),
};

function defaults(object: ApiObject): void {
  const spec = setDefaults(specOf(object), {
    concurrencyPolicy: "Allow",
    suspend: false,
    successfulJobsHistoryLimit: 3,
    failedJobsHistoryLimit: 1,
  });
  if (!spec.jobTemplate) return;
  spec.jobTemplate.metadata ??= {};
  defaultTemplate(spec.jobTemplate.spec?.template);
}

/** The controller appends the time to this name to name the jobs. */
const MAX_NAME_LENGTH = 52;

function validate({ metadata, spec }: ApiObject): FieldError[] {
  const { name = "" } = metadata ?? {};
  return [
    ...(name.length > MAX_NAME_LENGTH
      ? [invalid("metadata.name", name, `must be no more than ${MAX_NAME_LENGTH} characters`)]
      : []),
    ...(spec.schedule ? validateSchedule("spec.schedule", String(spec.schedule)) : [required("spec.schedule")]),
    ...validateTimeZone("spec.timeZone", spec.timeZone),
    ...notNegative("spec.successfulJobsHistoryLimit", spec.successfulJobsHistoryLimit),
    ...notNegative("spec.failedJobsHistoryLimit", spec.failedJobsHistoryLimit),
    ...oneOf("spec.concurrencyPolicy", spec.concurrencyPolicy, ["Allow", "Forbid", "Replace"]),
    ...notNegative("spec.startingDeadlineSeconds", spec.startingDeadlineSeconds),
    ...validateJobTemplate("spec.jobTemplate.spec.template", spec.jobTemplate?.spec?.template),
  ];
}

const formatBoolean = (value: boolean | undefined): string => (value === undefined ? UNSET : value ? "True" : "False");
