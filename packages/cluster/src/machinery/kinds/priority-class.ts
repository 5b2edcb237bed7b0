/** The Kubernetes kind PriorityClass: its defaults, validation and columns in `kubectl get`. */
import type { PriorityClass } from "kubernetes-types/scheduling/v1.js";
import { setDefaults } from "../defaulting.ts";
import { ageColumn, column, count, nameColumn, printer } from "../print/columns.ts";
import { forbiddenObject } from "../resources/errors.ts";
import type { Kind, WriteContext } from "../resources/kind.ts";
import type { ApiObject } from "../types.ts";
import { type FieldError, forbidden } from "../validation/field-error.ts";
import { immutable, oneOf } from "../validation/rules.ts";

export const priorityClass: Kind = {
  apiVersion: "scheduling.k8s.io/v1",
  kind: "PriorityClass",
  plural: "priorityclasses",
  scope: "Cluster",
  shortNames: ["pc"],
  hasGeneration: true,
  defaults: (object) => setDefaults(object, { preemptionPolicy: "PreemptLowerPriority" }),
  admit,
  validate,
  validateUpdate: (next, old) => [
    ...(next.value === old.value ? [] : [forbidden("value", "may not be changed in an update.")]),
    ...immutable("preemptionPolicy", next.preemptionPolicy, old.preemptionPolicy),
  ],
  printer: printer<PriorityClass>(
    nameColumn,
    count("Value", ({ value }) => value),
    column("Global-Default", ({ globalDefault }) => globalDefault ?? false, { type: "boolean" }),
    ageColumn,
    column("PreemptionPolicy", ({ preemptionPolicy }) => preemptionPolicy ?? ""),
  ),
};

/** The classes that every cluster has. */
export const systemPriorityClasses: readonly ApiObject[] = [
  systemClass("system-node-critical", 2000001000, "pods that must not be moved from their current node."),
  systemClass(
    "system-cluster-critical",
    2000000000,
    "pods that must run in the cluster, but can be moved to another node if necessary.",
  ),
];

function systemClass(name: string, value: number, purpose: string): ApiObject {
  return { metadata: { name }, value, description: `Used for system critical ${purpose}` };
}

/** Only one class can be the default. */
function admit(object: ApiObject, context: WriteContext): void {
  if (object.globalDefault !== true) return;
  const name = object.metadata?.name ?? "";
  const other = context
    .list("priorityclasses.scheduling.k8s.io")
    .find((each) => each.globalDefault === true && each.metadata.name !== name);
  if (other)
    throw forbiddenObject(
      { group: "scheduling.k8s.io", plural: "priorityclasses" },
      name,
      `PriorityClass ${other.metadata.name} is already marked as default. Only one default can exist`,
    );
}

const MAX_USER_PRIORITY = 1_000_000_000;

/** Names that begin with `system-` and values above a billion are reserved for the system. */
function validate({ metadata, value = 0, preemptionPolicy }: ApiObject): FieldError[] {
  const name = metadata?.name ?? "";
  const isSystem = systemPriorityClasses.some((each) => each.metadata?.name === name && each.value === value);
  const reserved = `priority class names with 'system-' prefix are reserved for system use only. error: ${name} is not a known system priority class`;
  return [
    ...(name.startsWith("system-") && !isSystem ? [forbidden("metadata.name", reserved)] : []),
    ...(value > MAX_USER_PRIORITY && !name.startsWith("system-")
      ? [forbidden("value", `maximum allowed value of a user defined priority is ${MAX_USER_PRIORITY}`)]
      : []),
    ...oneOf("preemptionPolicy", preemptionPolicy, ["PreemptLowerPriority", "Never"]),
  ];
}
