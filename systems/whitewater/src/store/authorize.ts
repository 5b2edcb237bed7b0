/**
 * Authorizes each command when it is applied from the Raft log, while authentication is on. This check is final,
 * whatever the member that accepted the command knew: a permission revoked earlier in the log no longer counts.
 */

import { type AuthInfo, PermissionChecker } from "../accounts/access.ts";
import type { CommandName, Request } from "./commands.ts";
import {
  authorizeDelete,
  authorizeLease,
  authorizePut,
  authorizeTxn,
  type PermissionCheck,
  requireRoot,
  requireUser,
} from "./permission-checks.ts";
import type { State } from "./state.ts";
import type { Steps } from "./steps.ts";

/**
 * Checked where the call comes in (`required-access.ts`). Members also send these commands themselves, without a
 * sender.
 */
const checkedByInterceptor = undefined;

const permissionChecks: { readonly [N in CommandName]: PermissionCheck<Request<N>> | typeof checkedByInterceptor } = {
  put: authorizePut,
  deleteRange: authorizeDelete,
  txn: authorizeTxn,
  compact: checkedByInterceptor,
  leaseGrant: requireUser,
  leaseRevoke: authorizeLease("write"),
  leaseRenew: checkedByInterceptor,
  leaseExpire: checkedByInterceptor,
  alarm: checkedByInterceptor,
  restoreBegin: checkedByInterceptor,
  restorePart: checkedByInterceptor,
  restoreFinish: checkedByInterceptor,
  restoreDrop: checkedByInterceptor,
  restoreBeginBackup: checkedByInterceptor,
  setClosed: checkedByInterceptor,
  signIn: checkedByInterceptor,
  authEnable: requireRoot,
  authDisable: requireRoot,
  userAdd: requireRoot,
  userDelete: requireRoot,
  userPassword: requireRoot,
  userGrantRole: requireRoot,
  userRevokeRole: requireRoot,
  roleAdd: requireRoot,
  roleDelete: requireRoot,
  roleGrantPermission: requireRoot,
  roleRevokePermission: requireRoot,
};

/** The returned steps throw Refused. */
export function authorizeCommand(
  { accounts, leases }: Pick<State, "accounts" | "leases">,
  authInfo: AuthInfo | undefined,
  name: CommandName,
  request: unknown,
): Steps<void> | undefined {
  const authorize = permissionChecks[name] as PermissionCheck<unknown> | undefined;
  return authorize?.(new PermissionChecker(accounts, authInfo), leases, request);
}
