/** The commands for users and roles in the log. Passwords and tokens are hashed before they get here. */
import {
  authDisableRequest,
  authEnableRequest,
  roleAddRequest,
  roleDeleteRequest,
  roleGrantPermissionRequest,
  roleRevokePermissionRequest,
  userDeleteRequest,
  userGrantRoleRequest,
  userRevokeRoleRequest,
} from "../proto/auth.ts";
import { bool, bytes, int, text } from "../proto/fields.ts";
import { message } from "../proto/message.ts";
import type { AuthInfo } from "./access.ts";

const signIn = message("whitewater.SignIn", { name: text(1), token: bytes(2), revision: int(3) });
const userAdd = message("whitewater.UserAdd", { name: text(1), password: bytes(2), noPassword: bool(3) });
const userPassword = message("whitewater.UserPassword", { name: text(1), password: bytes(2) });

/** Each command's type byte in the log, and its message. Never reuse a number. 32 is `AUTH_ENVELOPE_TYPE`. */
export const accountCommands = {
  authEnable: [33, authEnableRequest],
  authDisable: [34, authDisableRequest],
  signIn: [35, signIn],
  userAdd: [36, userAdd],
  userDelete: [37, userDeleteRequest],
  userPassword: [38, userPassword],
  userGrantRole: [39, userGrantRoleRequest],
  userRevokeRole: [40, userRevokeRoleRequest],
  roleAdd: [41, roleAddRequest],
  roleDelete: [42, roleDeleteRequest],
  roleGrantPermission: [43, roleGrantPermissionRequest],
  roleRevokePermission: [44, roleRevokePermissionRequest],
} as const;

export const AUTH_ENVELOPE_TYPE = 32;
export const authEnvelope = message("whitewater.Signed", { user: text(1), revision: int(2), command: bytes(3) });

/** Adds the sender to a command. Whether the sender may do it is decided when the command is applied. */
export function withAuthInfo(command: Uint8Array, authInfo: AuthInfo): Buffer {
  const body = authEnvelope.encode({ ...authInfo, command });
  const wrapped = Buffer.allocUnsafe(body.length + 1);
  wrapped[0] = AUTH_ENVELOPE_TYPE;
  wrapped.set(body, 1);
  return wrapped;
}

/** Throws WhitewaterError `malformed`. */
export const splitAuthInfo = (command: Uint8Array): (AuthInfo & { readonly command: Uint8Array }) | undefined =>
  command[0] === AUTH_ENVELOPE_TYPE ? authEnvelope.decode(command.subarray(1)) : undefined;
