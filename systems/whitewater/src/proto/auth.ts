/**
 * etcd's messages for users and roles. As in etcd, UserChangePassword takes a hash instead of a password, and UserAdd
 * ignores one.
 */
import { bool, choice, int, key, many, one, text, texts } from "./fields.ts";
import { header } from "./kv.ts";
import { type Message, message } from "./message.ts";

export const permissionTypes = ["read", "write", "readwrite"] as const;

export interface Permission {
  /** Index in `permissionTypes`. */
  readonly permType: number;
  readonly key: string;
  /** The end of the range, as in a read: empty for one key, `\0` for everything from `key` on. */
  readonly rangeEnd: string;
}

export const permission: Message<Permission> = message("authpb.Permission", {
  permType: { ...choice(1, permissionTypes), protoName: "permType" },
  key: key(2),
  rangeEnd: key(3),
});
export const userAddOptions = message("authpb.UserAddOptions", { noPassword: bool(1) });

const onlyHeader = { header: one(1, () => header) };

export const authEnableRequest = message("etcdserverpb.AuthEnableRequest", {});
export const authEnableResponse = message("etcdserverpb.AuthEnableResponse", onlyHeader);
export const authDisableRequest = message("etcdserverpb.AuthDisableRequest", {});
export const authDisableResponse = message("etcdserverpb.AuthDisableResponse", onlyHeader);
export const authStatusRequest = message("etcdserverpb.AuthStatusRequest", {});
export const authStatusResponse = message("etcdserverpb.AuthStatusResponse", {
  header: one(1, () => header),
  enabled: bool(2),
  authRevision: int(3, "authRevision"),
});
export const authenticateRequest = message("etcdserverpb.AuthenticateRequest", { name: text(1), password: text(2) });
export const authenticateResponse = message("etcdserverpb.AuthenticateResponse", {
  header: one(1, () => header),
  token: text(2),
});

export const userAddRequest = message("etcdserverpb.AuthUserAddRequest", {
  name: text(1),
  password: text(2),
  options: one(3, () => userAddOptions),
});
export const userAddResponse = message("etcdserverpb.AuthUserAddResponse", onlyHeader);
export const userGetRequest = message("etcdserverpb.AuthUserGetRequest", { name: text(1) });
export const userGetResponse = message("etcdserverpb.AuthUserGetResponse", {
  header: one(1, () => header),
  roles: texts(2),
});
export const userListRequest = message("etcdserverpb.AuthUserListRequest", {});
export const userListResponse = message("etcdserverpb.AuthUserListResponse", {
  header: one(1, () => header),
  users: texts(2),
});
export const userDeleteRequest = message("etcdserverpb.AuthUserDeleteRequest", { name: text(1) });
export const userDeleteResponse = message("etcdserverpb.AuthUserDeleteResponse", onlyHeader);
export const userChangePasswordRequest = message("etcdserverpb.AuthUserChangePasswordRequest", {
  name: text(1),
  password: text(2),
  hashedPassword: text(3, "hashedPassword"),
});
export const userChangePasswordResponse = message("etcdserverpb.AuthUserChangePasswordResponse", onlyHeader);
export const userGrantRoleRequest = message("etcdserverpb.AuthUserGrantRoleRequest", { user: text(1), role: text(2) });
export const userGrantRoleResponse = message("etcdserverpb.AuthUserGrantRoleResponse", onlyHeader);
export const userRevokeRoleRequest = message("etcdserverpb.AuthUserRevokeRoleRequest", {
  name: text(1),
  role: text(2),
});
export const userRevokeRoleResponse = message("etcdserverpb.AuthUserRevokeRoleResponse", onlyHeader);

export const roleAddRequest = message("etcdserverpb.AuthRoleAddRequest", { name: text(1) });
export const roleAddResponse = message("etcdserverpb.AuthRoleAddResponse", onlyHeader);
export const roleGetRequest = message("etcdserverpb.AuthRoleGetRequest", { role: text(1) });
export const roleGetResponse = message("etcdserverpb.AuthRoleGetResponse", {
  header: one(1, () => header),
  perm: many(2, () => permission),
});
export const roleListRequest = message("etcdserverpb.AuthRoleListRequest", {});
export const roleListResponse = message("etcdserverpb.AuthRoleListResponse", {
  header: one(1, () => header),
  roles: texts(2),
});
export const roleDeleteRequest = message("etcdserverpb.AuthRoleDeleteRequest", { role: text(1) });
export const roleDeleteResponse = message("etcdserverpb.AuthRoleDeleteResponse", onlyHeader);
export const roleGrantPermissionRequest = message("etcdserverpb.AuthRoleGrantPermissionRequest", {
  name: text(1),
  perm: one(2, () => permission),
});
export const roleGrantPermissionResponse = message("etcdserverpb.AuthRoleGrantPermissionResponse", onlyHeader);
export const roleRevokePermissionRequest = message("etcdserverpb.AuthRoleRevokePermissionRequest", {
  role: text(1),
  key: key(2),
  rangeEnd: key(3),
});
export const roleRevokePermissionResponse = message("etcdserverpb.AuthRoleRevokePermissionResponse", onlyHeader);
