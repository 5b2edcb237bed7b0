/** Describes a write to admission webhooks and policies, and decides whether their rules match it. Pure. */
import type { LabelSelector } from "kubernetes-types/meta/v1.js";
import type { Author } from "../api-registry.ts";
import type { JsonObject } from "../json.ts";
import { apiVersionOf, type ResourceRow } from "../resources/row.ts";
import { matchesSelector, selectorOf } from "../selectors.ts";
import type { ApiObject } from "../types.ts";

export type Operation = "CREATE" | "UPDATE" | "DELETE" | "CONNECT";

export interface Attributes {
  readonly row: ResourceRow;
  readonly operation: Operation;
  readonly namespace: string;
  readonly name: string;
  readonly subresource: string;
  /** Absent for DELETE. For CONNECT, the options of the connection, which are an object of another kind. */
  readonly object?: ApiObject | undefined;
  /** Absent for CREATE and CONNECT. */
  readonly old?: ApiObject | undefined;
  readonly user: Author;
  readonly isDryRun: boolean;
  /** The namespace object that contains the written object. */
  readonly holder?: ApiObject | undefined;
}

/** Which writes a webhook, a policy or a binding applies to. */
export interface Scope {
  readonly rules: readonly ApiObject[];
  readonly excluded?: readonly ApiObject[];
  readonly namespaceSelector?: ApiObject | undefined;
  readonly objectSelector?: ApiObject | undefined;
}

export const isMeant = (scope: Scope, about: Attributes): boolean =>
  scope.rules.some((rule) => matchesRule(rule, about)) &&
  !(scope.excluded ?? []).some((rule) => matchesRule(rule, about)) &&
  matchesNamespace(scope.namespaceSelector, about) &&
  matchesObject(scope.objectSelector, about);

const holds = (list: readonly string[] | undefined, value: string): boolean =>
  list?.some((each) => each === "*" || each === value) ?? false;

function matchesRule(rule: ApiObject, { row, operation, name, subresource }: Attributes): boolean {
  const scope = row.namespaced ? "Namespaced" : "Cluster";
  const names: readonly string[] = rule.resourceNames ?? [];
  return (
    holds(rule.operations, operation) &&
    holds(rule.apiGroups, row.group) &&
    holds(rule.apiVersions, row.version) &&
    (rule.scope ?? "*") !== (scope === "Namespaced" ? "Cluster" : "Namespaced") &&
    (names.length === 0 || names.includes(name)) &&
    (rule.resources ?? []).some((resource: string) => matchesResource(resource, row.plural, subresource))
  );
}

/** The pattern is `pods`, `pods/status`, `pods/*`, `*` (no subresources), `*\/status` or `*\/*`. */
function matchesResource(pattern: string, plural: string, subresource: string): boolean {
  const [resource = "", below = ""] = pattern.split("/");
  if (resource !== "*" && resource !== plural) return false;
  return below === subresource || (below === "*" && pattern.includes("/"));
}

/** For a Namespace, its own labels count. Other objects without a namespace always match. */
function matchesNamespace(selector: ApiObject | undefined, about: Attributes): boolean {
  const labelled = about.row.key === "namespaces" ? (about.object ?? about.old) : about.holder;
  if (!selector || !labelled) return true;
  return matchesSelector(selectorOf(selector as LabelSelector), labelled.metadata?.labels);
}

const matchesObject = (selector: ApiObject | undefined, { object, old }: Attributes): boolean =>
  !selector ||
  [object, old].some(
    (each) => each !== undefined && matchesSelector(selectorOf(selector as LabelSelector), each.metadata?.labels),
  );

const kindOf = ({ operation, row: { group, version, kind }, object }: Attributes) =>
  operation === "CONNECT" ? { group: "", version: "v1", kind: object?.kind ?? "" } : { group, version, kind };
const resourceOf = ({ group, version, plural }: ResourceRow) => ({ group, version, resource: plural });

/** The request of an AdmissionReview. Policies see the same object as `request`. */
export function requestOf(about: Attributes, uid: string): JsonObject {
  const { row, operation, namespace, name, subresource, user, isDryRun } = about;
  const verb = { CREATE: "Create", UPDATE: "Update", DELETE: "Delete", CONNECT: "" }[operation];
  return {
    uid,
    kind: kindOf(about),
    resource: resourceOf(row),
    ...(subresource && { subResource: subresource, requestSubResource: subresource }),
    requestKind: kindOf(about),
    requestResource: resourceOf(row),
    ...(name && { name }),
    ...(namespace && { namespace }),
    operation,
    userInfo: { ...user, groups: [...user.groups] },
    object: verb ? asSent(about.object, row) : about.object,
    oldObject: asSent(about.old, row),
    dryRun: isDryRun,
    options: verb ? { apiVersion: "meta.k8s.io/v1", kind: `${verb}Options` } : null,
  };
}

const asSent = (object: ApiObject | undefined, row: ResourceRow) =>
  object === undefined ? null : { ...object, apiVersion: apiVersionOf(row), kind: row.kind };
