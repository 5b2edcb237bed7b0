/** The users of the API: the administrator, the anonymous user, and the names and groups of service accounts. */
import type { RequestUser } from "../../machinery/api-registry.ts";

export type UserInfo = RequestUser;

const SERVICE_ACCOUNT_PREFIX = "system:serviceaccount:";
const AUTHENTICATED = "system:authenticated";

/** A member of `system:masters`, which may do everything without a check of RBAC. */
export const adminUser: UserInfo = { username: "kubernetes-admin", groups: ["system:masters", AUTHENTICATED] };

export const anonymousUser: UserInfo = { username: "system:anonymous", groups: ["system:unauthenticated"] };

export const serviceAccountUsername = (namespace: string, name: string): string =>
  `${SERVICE_ACCOUNT_PREFIX}${namespace}:${name}`;

export const serviceAccountGroups = (namespace: string): string[] => [
  "system:serviceaccounts",
  `system:serviceaccounts:${namespace}`,
];

/** The namespace and name of a service account, parsed from its user name. Undefined for other users. */
export function parseServiceAccount(username: string): { namespace: string; name: string } | undefined {
  if (!username.startsWith(SERVICE_ACCOUNT_PREFIX)) return undefined;
  const [namespace, name, ...rest] = username.slice(SERVICE_ACCOUNT_PREFIX.length).split(":");
  return namespace && name && rest.length === 0 ? { namespace, name } : undefined;
}

/** Adds `system:authenticated`, the group of all authenticated users, if it is missing. */
export const withAuthenticated = (groups: readonly string[]): readonly string[] =>
  groups.includes(AUTHENTICATED) ? groups : [...groups, AUTHENTICATED];
