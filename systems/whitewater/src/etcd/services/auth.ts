/** etcdserverpb.Auth without `Authenticate`, which depends on where a call comes from (see auth-interceptor.ts). */
import * as messages from "../../proto/auth.ts";
import type { EtcdContext } from "../context.ts";
import { type Service, service, unary } from "../grpc.ts";

export function authMethods({ administration, header }: EtcdContext): Service {
  const done = async (change: Promise<void>) => {
    await change;
    return { header: header() };
  };
  return service("etcdserverpb.Auth", {
    AuthStatus: unary(messages.authStatusRequest, messages.authStatusResponse, async () => ({
      ...(await administration.status()),
      header: header(),
    })),
    AuthEnable: unary(messages.authEnableRequest, messages.authEnableResponse, () =>
      done(administration.change("authEnable", {})),
    ),
    AuthDisable: unary(messages.authDisableRequest, messages.authDisableResponse, () =>
      done(administration.change("authDisable", {})),
    ),
    UserAdd: unary(messages.userAddRequest, messages.userAddResponse, ({ name, password, options }) =>
      done(administration.addUser(name, options?.noPassword === true ? undefined : password)),
    ),
    UserGet: unary(messages.userGetRequest, messages.userGetResponse, async ({ name }) => ({
      roles: await administration.userRoles(name),
      header: header(),
    })),
    UserList: unary(messages.userListRequest, messages.userListResponse, async () => ({
      users: await administration.users(),
      header: header(),
    })),
    UserDelete: unary(messages.userDeleteRequest, messages.userDeleteResponse, (request) =>
      done(administration.change("userDelete", request)),
    ),
    UserChangePassword: unary(
      messages.userChangePasswordRequest,
      messages.userChangePasswordResponse,
      ({ name, password, hashedPassword }) =>
        done(
          password === "" && hashedPassword !== ""
            ? administration.changePasswordHash(name, Buffer.from(hashedPassword, "base64"))
            : administration.changePassword(name, password),
        ),
    ),
    UserGrantRole: unary(messages.userGrantRoleRequest, messages.userGrantRoleResponse, (request) =>
      done(administration.change("userGrantRole", request)),
    ),
    UserRevokeRole: unary(messages.userRevokeRoleRequest, messages.userRevokeRoleResponse, (request) =>
      done(administration.change("userRevokeRole", request)),
    ),
    RoleAdd: unary(messages.roleAddRequest, messages.roleAddResponse, (request) =>
      done(administration.change("roleAdd", request)),
    ),
    RoleGet: unary(messages.roleGetRequest, messages.roleGetResponse, async ({ role }) => ({
      perm: await administration.permissions(role),
      header: header(),
    })),
    RoleList: unary(messages.roleListRequest, messages.roleListResponse, async () => ({
      roles: await administration.roles(),
      header: header(),
    })),
    RoleDelete: unary(messages.roleDeleteRequest, messages.roleDeleteResponse, (request) =>
      done(administration.change("roleDelete", request)),
    ),
    RoleGrantPermission: unary(messages.roleGrantPermissionRequest, messages.roleGrantPermissionResponse, (request) =>
      done(administration.change("roleGrantPermission", request)),
    ),
    RoleRevokePermission: unary(
      messages.roleRevokePermissionRequest,
      messages.roleRevokePermissionResponse,
      (request) => done(administration.change("roleRevokePermission", request)),
    ),
  });
}
