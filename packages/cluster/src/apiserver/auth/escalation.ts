/**
 * Users can't grant permissions that they don't have:
 * https://kubernetes.io/docs/reference/access-authn-authz/rbac/#privilege-escalation-prevention-and-bootstrapping
 */
import type { PolicyRule, RoleRef } from "kubernetes-types/rbac/v1.js";
import type { StatusError } from "../../machinery/errors.ts";
import { forbiddenObject, notFound } from "../../machinery/resources/errors.ts";
import type { ApiObject } from "../../machinery/types.ts";
import type { Rbac } from "./rbac.ts";
import { uncoveredRules } from "./rules.ts";
import type { UserInfo } from "./user.ts";

export const RBAC_GROUP = "rbac.authorization.k8s.io";
const roles = ["roles", "clusterroles"];
const bindings = ["rolebindings", "clusterrolebindings"];
const allPermissions: readonly PolicyRule[] = [
  { verbs: ["*"], apiGroups: ["*"], resources: ["*"] },
  { verbs: ["*"], nonResourceURLs: ["*"] },
];

export interface RbacWrite {
  readonly group: string;
  readonly resource: string;
  readonly namespace: string;
  readonly name: string;
}

/**
 * Throws Forbidden if writing `object` over `old` would grant permissions that `user` does not have, and NotFound if it
 * binds a role whose permissions are not known yet.
 */
export function checkEscalation(
  rbac: Rbac,
  user: UserInfo,
  write: RbacWrite,
  object: ApiObject,
  old?: ApiObject,
): void {
  if (write.group !== RBAC_GROUP) return;
  const may = (verb: "escalate" | "bind", resource: string, name: string): boolean =>
    rbac.decide(user, { verb, group: RBAC_GROUP, resource, subresource: "", namespace: write.namespace, name })
      .isAllowed;
  const notHeld = (rules: readonly PolicyRule[]) => uncoveredRules(rbac.rulesFor(user, write.namespace).rules, rules);
  const requireHeld = (rules: readonly PolicyRule[]): void => {
    const missing = notHeld(rules);
    if (missing.length > 0) throw refusal(write, escalationReason(user, missing));
  };

  if (roles.includes(write.resource) && !may("escalate", write.resource, write.name)) {
    requireHeld(object.rules ?? []);
    // An aggregating role can collect the rules of any other role.
    if ((aggregates(object) || aggregates(old)) && notHeld(allPermissions).length > 0)
      throw refusal(write, "must have cluster-admin privileges to use the aggregationRule");
  }

  const roleRef = object.roleRef as RoleRef | undefined;
  // Validation refuses a binding without a role.
  if (!bindings.includes(write.resource) || roleRef?.name === undefined) return;
  const plural = roleRef.kind === "ClusterRole" ? "clusterroles" : "roles";
  if (may("bind", plural, roleRef.name)) return;
  const granted = rbac.rulesOf(roleRef, write.namespace);
  if (granted === undefined) throw notFound({ group: RBAC_GROUP, plural }, roleRef.name);
  requireHeld(granted);
}

const aggregates = (role: ApiObject | undefined): boolean => role?.aggregationRule?.clusterRoleSelectors?.length > 0;

const refusal = ({ resource, name }: RbacWrite, reason: string): StatusError =>
  forbiddenObject({ group: RBAC_GROUP, plural: resource }, name, reason);

function escalationReason(user: UserInfo, missing: readonly PolicyRule[]): string {
  const who = `user "${user.username}" (groups=${JSON.stringify(user.groups).replaceAll(",", " ")})`;
  return `${who} is attempting to grant RBAC permissions not currently held:\n${missing.map(describe).join("\n")}`;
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
