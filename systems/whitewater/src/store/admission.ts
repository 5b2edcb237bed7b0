/**
 * Authorizes each command when it is applied from the Raft log, while authentication is on. This check is final,
 * whatever the member that accepted the command knew: a permission revoked earlier in the log no longer counts.
 */

import { Access, type Signer } from "../accounts/access.ts";
import type { CommandName, Request } from "./commands.ts";
import { deleteNeeds, leaseNeeds, type Need, onlyRoot, putNeeds, somebody, txnNeeds } from "./needs.ts";
import type { State } from "./state.ts";
import type { Steps } from "./steps.ts";

/** Checked where the call comes in (`calls.ts`). Members also send these commands themselves, without a sender. */
const checkedByInterceptor = undefined;

const needs: { readonly [N in CommandName]: Need<Request<N>> | typeof checkedByInterceptor } = {
  put: putNeeds,
  deleteRange: deleteNeeds,
  txn: txnNeeds,
  compact: checkedByInterceptor,
  leaseGrant: somebody,
  leaseRevoke: leaseNeeds("write"),
  leaseRenew: checkedByInterceptor,
  leaseExpire: checkedByInterceptor,
  alarm: checkedByInterceptor,
  replaceBegin: checkedByInterceptor,
  replacePart: checkedByInterceptor,
  replaceFinish: checkedByInterceptor,
  replaceDrop: checkedByInterceptor,
  replaceCopy: checkedByInterceptor,
  signIn: checkedByInterceptor,
  authEnable: onlyRoot,
  authDisable: onlyRoot,
  userAdd: onlyRoot,
  userDelete: onlyRoot,
  userPassword: onlyRoot,
  userGrantRole: onlyRoot,
  userRevokeRole: onlyRoot,
  roleAdd: onlyRoot,
  roleDelete: onlyRoot,
  roleGrantPermission: onlyRoot,
  roleRevokePermission: onlyRoot,
};

/** The returned steps throw Refused. */
export function admission(
  { accounts, leases }: Pick<State, "accounts" | "leases">,
  signer: Signer | undefined,
  name: CommandName,
  request: unknown,
): Steps<void> | undefined {
  const need = needs[name] as Need<unknown> | undefined;
  return need?.(new Access(accounts, signer), leases, request);
}
