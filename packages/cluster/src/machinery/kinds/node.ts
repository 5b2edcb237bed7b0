/** The Kubernetes kind Node: its defaults, merge rules and columns in `kubectl get`. */
import type { Node } from "kubernetes-types/core/v1.js";
import { canonicalQuantities, setDefaults } from "../defaulting.ts";
import { conditions, granular, patchMergeKey, setOfValues } from "../merge-schema/merge-schema.ts";
import { ageColumn, column, NONE, nameColumn, printer, wide } from "../print/columns.ts";
import type { Kind } from "../resources/kind.ts";
import type { ApiObject } from "../types.ts";

const UNKNOWN = "<unknown>";

export const node: Kind = {
  apiVersion: "v1",
  kind: "Node",
  plural: "nodes",
  scope: "Cluster",
  shortNames: ["no"],
  subresources: ["status"],
  selectableFields: ["spec.unschedulable"],
  fieldReaders: { "spec.unschedulable": ({ spec }) => String(spec?.unschedulable ?? false) },
  mergeSchema: {
    spec: { fields: { podCIDRs: setOfValues, configSource: granular } },
    status: { fields: { conditions, addresses: patchMergeKey("type") } },
  },
  defaults,
  printer: printer<Node>(
    nameColumn,
    column("Status", statusOf),
    column("Roles", rolesOf),
    ageColumn,
    column("Version", ({ status }) => status?.nodeInfo?.kubeletVersion ?? ""),
    wide("Internal-IP", (object) => addressOf(object, "InternalIP")),
    wide("External-IP", (object) => addressOf(object, "ExternalIP")),
    wide("OS-Image", ({ status }) => status?.nodeInfo?.osImage || UNKNOWN),
    wide("Kernel-Version", ({ status }) => status?.nodeInfo?.kernelVersion || UNKNOWN),
    wide("Container-Runtime", ({ status }) => status?.nodeInfo?.containerRuntimeVersion || UNKNOWN),
  ),
};

function defaults({ status }: ApiObject): void {
  if (!status?.capacity) return;
  setDefaults(status, { allocatable: { ...status.capacity } });
  canonicalQuantities(status.capacity);
  canonicalQuantities(status.allocatable);
}

function statusOf({ spec, status }: Node): string {
  const ready = status?.conditions?.find(({ type }) => type === "Ready");
  const word = ready === undefined ? "Unknown" : ready.status === "True" ? "Ready" : "NotReady";
  return spec?.unschedulable ? `${word},SchedulingDisabled` : word;
}

const ROLE_PREFIX = "node-role.kubernetes.io/";

function rolesOf({ metadata }: Node): string {
  const labels = metadata?.labels ?? {};
  const roles = Object.keys(labels).filter((key) => key.length > ROLE_PREFIX.length && key.startsWith(ROLE_PREFIX));
  const named = roles.map((key) => key.slice(ROLE_PREFIX.length));
  const legacy = labels["kubernetes.io/role"];
  return [...new Set(legacy ? [...named, legacy] : named)].sort().join(",") || NONE;
}

const addressOf = ({ status }: Node, wanted: string): string =>
  status?.addresses?.find(({ type }) => type === wanted)?.address ?? NONE;
