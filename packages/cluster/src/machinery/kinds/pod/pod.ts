/** The Kubernetes kind Pod: its defaults, validation and columns in `kubectl get`. */
import type { Pod } from "kubernetes-types/core/v1.js";
import { items } from "../../defaulting.ts";
import { conditions, granular, listBy, patchMergeKey } from "../../merge-schema/merge-schema.ts";
import { defaultPod } from "../../pod-spec/defaults.ts";
import { podSpec } from "../../pod-spec/merge-schema.ts";
import { validatePodSpec } from "../../pod-spec/validation.ts";
import { podWarnings } from "../../pod-spec/warnings.ts";
import { ageColumn, column, NONE, nameColumn, printer, wide } from "../../print/columns.ts";
import type { Kind, WriteContext } from "../../resources/kind.ts";
import type { ApiObject } from "../../types.ts";
import { type FieldError, forbidden } from "../../validation/field-error.ts";
import { admitPod } from "./admission.ts";
import { validateEphemeralContainers } from "./ephemeral-containers.ts";
import { mergeLabelKeys } from "./label-keys.ts";
import { qosClassOf } from "./qos.ts";
import { validateResize } from "./resize.ts";
import { hasCondition, type PodSummary, summarizePod } from "./summary.ts";
import { validatePodUpdate } from "./update.ts";

export const pod: Kind = {
  apiVersion: "v1",
  kind: "Pod",
  plural: "pods",
  scope: "Namespaced",
  shortNames: ["po"],
  categories: ["all"],
  subresources: [
    "attach",
    "binding",
    "ephemeralcontainers",
    "eviction",
    "exec",
    "log",
    "portforward",
    "proxy",
    "resize",
    "status",
  ],
  selectableFields: [
    "spec.nodeName",
    "spec.restartPolicy",
    "spec.schedulerName",
    "spec.serviceAccountName",
    "spec.hostNetwork",
    "status.phase",
    "status.podIP",
    "status.nominatedNodeName",
  ],
  fieldReaders: { "spec.hostNetwork": ({ spec }) => String(spec.hostNetwork ?? false) },
  hasGeneration: true,
  mergeSchema: {
    spec: podSpec,
    status: {
      fields: {
        conditions,
        podIPs: listBy(["ip"]),
        hostIPs: patchMergeKey("ip"),
        resourceClaimStatuses: listBy(["name"]),
        resize: granular,
      },
    },
  },
  defaults: defaultPod,
  admit: admitPod,
  prepare,
  validate,
  validateUpdate: validatePodUpdate,
  subresourceRules: { ephemeralcontainers: validateEphemeralContainers, resize: validateResize },
  deletion: { graceSeconds },
  warnings: (object) => podWarnings(object),
  printer: printer<Pod>(
    nameColumn,
    column("Ready", (object, now) => summaryOf(object, now).ready),
    column("Status", (object, now) => summaryOf(object, now).status),
    column("Restarts", (object, now) => summaryOf(object, now).restarts),
    ageColumn,
    wide("IP", ({ status }) => status?.podIPs?.[0]?.ip || status?.podIP || NONE),
    wide("Node", ({ spec }) => spec?.nodeName || NONE),
    wide("Nominated Node", ({ status }) => status?.nominatedNodeName || NONE),
    wide("Readiness Gates", readinessGates),
  ),
};

const schedulingGatedCondition = {
  type: "PodScheduled",
  status: "False",
  lastProbeTime: null,
  lastTransitionTime: null,
  reason: "SchedulingGated",
  message: "Scheduling is blocked due to non-empty scheduling gates",
};

function prepare(object: ApiObject, _context: WriteContext, old?: ApiObject): void {
  if (old) return;
  object.status = { phase: "Pending", qosClass: qosClassOf(object.spec) };
  if (items(object.spec.schedulingGates).length > 0) object.status.conditions = [schedulingGatedCondition];
  mergeLabelKeys(object);
}

function validate({ spec = {} }: ApiObject, old?: ApiObject): FieldError[] {
  return [
    ...validatePodSpec("spec", spec),
    ...(!old && items(spec.ephemeralContainers).length > 0
      ? [forbidden("spec.ephemeralContainers", "cannot be set on create")]
      : []),
  ];
}

/** A pod that does not run on any node, or has ended, needs no time to stop. */
function graceSeconds({ spec, status }: ApiObject, asked: number | undefined): number {
  const phase = status?.phase;
  if (!spec?.nodeName || phase === "Succeeded" || phase === "Failed") return 0;
  const seconds = asked ?? spec.terminationGracePeriodSeconds ?? 30;
  return seconds < 0 ? 1 : seconds;
}

let last: { pod: Pod; now: number; summary: PodSummary } | undefined;

/** Caches the last summary, since three columns of a row use it. */
function summaryOf(object: Pod, now: number): PodSummary {
  if (last?.pod !== object || last.now !== now) last = { pod: object, now, summary: summarizePod(object, now) };
  return last.summary;
}

function readinessGates(object: Pod): string {
  const gates = object.spec?.readinessGates ?? [];
  const open = gates.filter(({ conditionType }) => hasCondition(object, conditionType));
  return gates.length === 0 ? NONE : `${open.length}/${gates.length}`;
}
