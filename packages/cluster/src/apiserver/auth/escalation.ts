/**
 * Users can't grant permissions that they don't have:
 * https://kubernetes.io/docs/reference/access-authn-authz/rbac/#privilege-escalation-prevention-and-bootstrapping
 */
import type { PolicyRule, RoleRef } from "kubernetes-types/rbac/v1.js";
import { StatusError } from "../../machinery/errors.ts";
import type { ApiObject } from "../../machinery/types.ts";
import type { Rbac } from "./rbac.ts";
import { uncoveredRules } from "./rules.ts";
import type { UserInfo } from "./user.ts";

const GROUP = "rbac.authorization.k8s.io";
const roles = ["roles", "clusterroles"];
const bindings = ["rolebindings", "clusterrolebindings"];

export interface RbacWrite {
  readonly group: string;
  readonly resource: string;
  readonly namespace: string;
  readonly name: string;
}

/** Throws Forbidden if writing `object` would grant permissions that `user` does not have. */
export function checkEscalation(rbac: Rbac, user: UserInfo, write: RbacWrite, object: ApiObject): void {
  if (write.group !== GROUP) return;
  if (roles.includes(write.resource))
    checkGrant(rbac, user, write, "escalate", write.resource, write.name, rulesIn(object));
  if (bindings.includes(write.resource)) checkBinding(rbac, user, write, object);
}

function checkBinding(rbac: Rbac, user: UserInfo, write: RbacWrite, object: ApiObject): void {
  const roleRef = object.roleRef as RoleRef | undefined;
  if (roleRef?.name === undefined) return; // validation will refuse it
  const granted = rbac.rulesOf(roleRef, write.namespace);
  const resource = roleRef.kind === "ClusterRole" ? "clusterroles" : "roles";
  checkGrant(rbac, user, write, "bind", resource, roleRef.name, granted ?? []);
}

function checkGrant(
  rbac: Rbac,
  user: UserInfo,
  write: RbacWrite,
  verb: "escalate" | "bind",
  resource: string,
  name: string,
  granted: readonly PolicyRule[],
): void {
  if (rbac.decide(user, { verb, group: GROUP, resource, subresource: "", namespace: write.namespace, name }).isAllowed)
    return;
  const missing = uncoveredRules(rbac.rulesFor(user, write.namespace).rules, granted);
  if (missing.length > 0) throw refusal(user, write, missing);
}

const rulesIn = (object: ApiObject): readonly PolicyRule[] => (object.rules as PolicyRule[] | undefined) ?? [];

function refusal(user: UserInfo, { resource, name }: RbacWrite, missing: readonly PolicyRule[]): StatusError {
  const who = `user "${user.username}" (groups=${JSON.stringify(user.groups).replaceAll(",", " ")})`;
  const reason = `${who} is attempting to grant RBAC permissions not currently held:\n${missing.map(describe).join("\n")}`;
  const message = `${resource}.${GROUP} "${name}" is forbidden: ${reason}`;
  return new StatusError("Forbidden", message, { name, group: GROUP, kind: resource });
}

function describe(rule: PolicyRule): string {
  const fields = {
    APIGroups: rule.apiGroups,
    Resources: rule.resources,
    ResourceNames: rule.resourceNames,
    NonResourceURLs: rule.nonResourceURLs,
    Verbs: rule.verbs,
  };
  const parts = Object.entries(fields).flatMap(([key, list]) => (list ? [`${key}:${JSON.stringify(list)}`] : []));
  return `{${parts.join(", ")}}`;
}
