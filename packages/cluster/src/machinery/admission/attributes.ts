/** Describes a write to admission webhooks and policies, and decides whether their rules match it. Pure. */
import type { LabelSelector } from "kubernetes-types/meta/v1.js";
import type { RequestUser } from "../api-registry.ts";
import type { JsonObject } from "../json.ts";
import { apiVersionOf, type ResourceInfo } from "../resources/resource-info.ts";
import { matchesSelector, selectorOf } from "../selectors.ts";
import type { ApiObject } from "../types.ts";

export type Operation = "CREATE" | "UPDATE" | "DELETE" | "CONNECT";

export interface AdmissionAttributes {
  readonly resource: ResourceInfo;
  readonly operation: Operation;
  readonly namespace: string;
  readonly name: string;
  readonly subresource: string;
  /** Absent for DELETE. For CONNECT, the options of the connection, which are an object of another kind. */
  readonly object?: ApiObject | undefined;
  /** Absent for CREATE and CONNECT. */
  readonly old?: ApiObject | undefined;
  readonly user: RequestUser;
  readonly isDryRun: boolean;
  /** The namespace object that contains the written object. */
  readonly namespaceObject?: ApiObject | undefined;
}

/** Which writes a webhook, a policy or a binding applies to. */
export interface MatchScope {
  readonly rules: readonly ApiObject[];
  readonly excluded?: readonly ApiObject[];
  readonly namespaceSelector?: ApiObject | undefined;
  readonly objectSelector?: ApiObject | undefined;
}

export const matchesScope = (scope: MatchScope, attributes: AdmissionAttributes): boolean =>
  scope.rules.some((rule) => matchesRule(rule, attributes)) &&
  !(scope.excluded ?? []).some((rule) => matchesRule(rule, attributes)) &&
  matchesNamespace(scope.namespaceSelector, attributes) &&
  matchesObject(scope.objectSelector, attributes);

const includesOrWildcard = (list: readonly string[] | undefined, value: string): boolean =>
  list?.some((each) => each === "*" || each === value) ?? false;

function matchesRule(rule: ApiObject, { resource, operation, name, subresource }: AdmissionAttributes): boolean {
  const scope = resource.namespaced ? "Namespaced" : "Cluster";
  const names: readonly string[] = rule.resourceNames ?? [];
  return (
    includesOrWildcard(rule.operations, operation) &&
    includesOrWildcard(rule.apiGroups, resource.group) &&
    includesOrWildcard(rule.apiVersions, resource.version) &&
    (rule.scope ?? "*") !== (scope === "Namespaced" ? "Cluster" : "Namespaced") &&
    (names.length === 0 || names.includes(name)) &&
    (rule.resources ?? []).some((pattern: string) => matchesResource(pattern, resource.plural, subresource))
  );
}

/** The pattern is `pods`, `pods/status`, `pods/*`, `*` (no subresources), `*\/status` or `*\/*`. */
function matchesResource(pattern: string, plural: string, subresource: string): boolean {
  const [resource = "", subPattern = ""] = pattern.split("/");
  if (resource !== "*" && resource !== plural) return false;
  return subPattern === subresource || (subPattern === "*" && pattern.includes("/"));
}

/** For a Namespace, its own labels count. Other objects without a namespace always match. */
function matchesNamespace(selector: ApiObject | undefined, attributes: AdmissionAttributes): boolean {
  const labelled =
    attributes.resource.key === "namespaces" ? (attributes.object ?? attributes.old) : attributes.namespaceObject;
  if (!selector || !labelled) return true;
  return matchesSelector(selectorOf(selector as LabelSelector), labelled.metadata?.labels);
}

const matchesObject = (selector: ApiObject | undefined, { object, old }: AdmissionAttributes): boolean =>
  !selector ||
  [object, old].some(
    (each) => each !== undefined && matchesSelector(selectorOf(selector as LabelSelector), each.metadata?.labels),
  );

const kindOf = ({ operation, resource: { group, version, kind }, object }: AdmissionAttributes) =>
  operation === "CONNECT" ? { group: "", version: "v1", kind: object?.kind ?? "" } : { group, version, kind };
const resourceOf = ({ group, version, plural }: ResourceInfo) => ({ group, version, resource: plural });

/** The request of an AdmissionReview. Policies see the same object as `request`. */
export function requestOf(attributes: AdmissionAttributes, uid: string): JsonObject {
  const { resource, operation, namespace, name, subresource, user, isDryRun } = attributes;
  const verb = { CREATE: "Create", UPDATE: "Update", DELETE: "Delete", CONNECT: "" }[operation];
  return {
    uid,
    kind: kindOf(attributes),
    resource: resourceOf(resource),
    ...(subresource && { subResource: subresource, requestSubResource: subresource }),
    requestKind: kindOf(attributes),
    requestResource: resourceOf(resource),
    ...(name && { name }),
    ...(namespace && { namespace }),
    operation,
    userInfo: { ...user, groups: [...user.groups] },
    object: verb ? asSent(attributes.object, resource) : attributes.object,
    oldObject: asSent(attributes.old, resource),
    dryRun: isDryRun,
    options: verb ? { apiVersion: "meta.k8s.io/v1", kind: `${verb}Options` } : null,
  };
}

const asSent = (object: ApiObject | undefined, resource: ResourceInfo) =>
  object === undefined ? null : { ...object, apiVersion: apiVersionOf(resource), kind: resource.kind };
