/** RoleBindings and ClusterRoleBindings: who holds a role. */
import type { RoleBinding, Subject } from "kubernetes-types/rbac/v1.js";
import { items, setDefaults } from "../defaulting.ts";
import { jsonEqual } from "../json.ts";
import { atomic, granular } from "../merge-schema/merge-schema.ts";
import { ageColumn, column, nameColumn, printer, wide } from "../print/columns.ts";
import type { Kind } from "../resources/kind.ts";
import type { ApiObject } from "../types.ts";
import { type FieldError, invalid, required } from "../validation/field-error.ts";
import { each, objectName, oneOf, present } from "../validation/rules.ts";

const RBAC_GROUP = "rbac.authorization.k8s.io";

export const roleBinding: Kind = {
  apiVersion: `${RBAC_GROUP}/v1`,
  kind: "RoleBinding",
  plural: "rolebindings",
  scope: "Namespaced",
  nameRule: "pathSegment",
  isCreatedByPut: true,
  mergeSchema: { roleRef: atomic, subjects: granular },
  defaults,
  validate: (object) => validate(object, ["Role", "ClusterRole"], true),
  validateUpdate: ({ roleRef }, old) =>
    jsonEqual(roleRef, old.roleRef) ? [] : [invalid("roleRef", quoted(roleRef), "cannot change roleRef")],
  printer: printer<RoleBinding>(
    nameColumn,
    column("Role", ({ roleRef }) => `${roleRef.kind}/${roleRef.name}`),
    ageColumn,
    wide("Users", (object) => subjectsOf(object, "User")),
    wide("Groups", (object) => subjectsOf(object, "Group")),
    wide("ServiceAccounts", (object) => subjectsOf(object, "ServiceAccount")),
  ),
};

export const clusterRoleBinding: Kind = {
  ...roleBinding,
  kind: "ClusterRoleBinding",
  plural: "clusterrolebindings",
  scope: "Cluster",
  validate: (object) => validate(object, ["ClusterRole"], false),
};

/** Kubernetes quotes a role with the names of its Go fields. */
const quoted = ({ apiGroup, kind, name }: ApiObject) => ({ APIGroup: apiGroup, Kind: kind, Name: name });

function defaults(binding: ApiObject): void {
  if (binding.roleRef) setDefaults(binding.roleRef, { apiGroup: RBAC_GROUP });
  for (const subject of items(binding.subjects))
    if (subject.kind === "User" || subject.kind === "Group") setDefaults(subject, { apiGroup: RBAC_GROUP });
}

/**
 * `kinds` lists the kinds of roles that the binding may refer to. A service account without a namespace is in that of
 * the binding, if it has one.
 */
function validate({ roleRef = {}, subjects }: ApiObject, kinds: readonly string[], isNamespaced: boolean) {
  return [
    ...oneOf("roleRef.apiGroup", roleRef.apiGroup ?? "", [RBAC_GROUP]),
    ...oneOf("roleRef.kind", roleRef.kind ?? "", kinds),
    ...present("roleRef.name", roleRef.name),
    ...each("subjects", items(subjects), (path, subject) => validateSubject(path, subject, isNamespaced)),
  ];
}

const validateSubject = (
  path: string,
  { kind, name, namespace, apiGroup }: ApiObject,
  isNamespaced: boolean,
): FieldError[] => [
  ...(kind === "ServiceAccount" && name ? objectName(`${path}.name`, name) : present(`${path}.name`, name)),
  ...oneOf(`${path}.kind`, kind ?? "", ["ServiceAccount", "User", "Group"]),
  ...oneOf(`${path}.apiGroup`, apiGroup || undefined, kind === "ServiceAccount" ? [""] : [RBAC_GROUP]),
  ...(kind === "ServiceAccount" && !namespace && !isNamespaced ? [required(`${path}.namespace`)] : []),
];

const subjectsOf = (binding: RoleBinding, kind: string): string =>
  (binding.subjects ?? [])
    .filter((subject) => subject.kind === kind)
    .map(nameOf)
    .join(", ");

const nameOf = ({ kind, name, namespace }: Subject): string =>
  kind === "ServiceAccount" ? `${namespace}/${name}` : name;
