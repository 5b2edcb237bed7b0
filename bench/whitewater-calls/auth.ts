/** The calls for users and roles, and others with authentication on. It stays on, so this table comes last. */
import type { Client } from "./client.ts";
import { keyOf, putKeys, under } from "./keys.ts";
import { ANY_REPLY, type Input, list, type Row, repeat, type Table } from "./suite.ts";

const password = "only for this benchmark";
const NO_PASSWORD = { options: { noPassword: true } };
const AS_APP = { user: "app" };
const ONCE = { maxCalls: 1 };
const permissionFor = (index: number) => ({ permType: 2, ...under(`/${index}/`) });

async function signIn(client: Client, name: string): Promise<void> {
  client.tokens.set(name, (await client.call<{ token: string }>("Auth/Authenticate", { name, password })).token);
}

async function addUserWithRole(client: Client, name: string, options: object = NO_PASSWORD) {
  await client.call("Auth/UserAdd", { name, ...options });
  await client.call("Auth/RoleAdd", { name });
  await client.call("Auth/UserGrantRole", { user: name, role: name });
  return { name, role: name };
}

const newUser = ({ client, i }: Input) => addUserWithRole(client, `new ${i}`);
/** etcd computes the permissions of all users again after each change. */
const change = (method: string, request: Row[2]): Row => [`Auth/${method}`, "n", request];

export const AUTH: Table = {
  name: "auth",
  unit: "users, roles, and permissions of a role",
  small: 3,
  usual: 20,
  async fill(client, n) {
    if (client.tokens.size === 0) {
      for (const name of ["root", "app"]) await addUserWithRole(client, name, { password });
      await client.call("Auth/AuthEnable");
      for (const name of ["root", "app"]) await signIn(client, name);
    }
    const { users } = await client.call<{ users: string[] }>("Auth/UserList");
    await repeat(n - users.length, (i) => addUserWithRole(client, `user ${i} of ${n}`));
    await repeat(n, (i) => client.call("Auth/RoleGrantPermission", { name: "app", perm: permissionFor(i) }));
    await client.call("Lease/LeaseGrant", { id: 1n, ttl: 3600 });
    await putKeys(client, 10 * n, "/0/", 1n);
    // The first check of a lease reads all of its keys.
    await client.stream("KV/Put", [{ key: keyOf(0, "/0/"), lease: 1n }], AS_APP);
  },
  rows: [
    ["KV/Range", "log n", ({ n, i }) => ({ key: `/${i % n}/a` }), AS_APP],
    ["KV/Put", "log n", ({ n, i }) => ({ key: `/${i % n}/a` }), AS_APP],
    ["KV/Put with a lease of ten times as many keys", "n log n", () => ({ key: keyOf(0, "/0/"), lease: 1n }), AS_APP],
    [
      "KV/Txn 100 reads",
      "log n",
      ({ n }) => ({ success: list(100, (i) => ({ requestRange: { key: `/${i % n}/a` } })) }),
      AS_APP,
    ],
    ["Lease/LeaseKeepAlive of that lease", "1", () => ({ id: 1n }), { ...AS_APP, until: () => true }],
    ["Watch/Watch create", "log n", () => ({ createRequest: under("/0/") }), { ...AS_APP, until: () => true }],
    ["Auth/AuthStatus", "1", () => ({}), { ...ANY_REPLY, peerMethod: "Maintenance/Alarm" }],
    ["Auth/Authenticate", "1", () => ({ name: "app", password }), { ...ANY_REPLY, ...ONCE }],
    ["Auth/UserGet", "1", () => ({ name: "app" })],
    ["Auth/UserList", "n", () => ({})],
    ["Auth/RoleGet", "n", () => ({ role: "app" })],
    ["Auth/RoleList", "n", () => ({})],
    change("UserAdd", ({ i }) => ({ name: `new ${i}`, ...NO_PASSWORD })),
    change("UserChangePassword", async ({ client, i }) => ({
      ...(await addUserWithRole(client, `new ${i}`, { password })),
      password,
    })),
    change("UserGrantRole", async (input) => ({ user: (await newUser(input)).name, role: "app" })),
    change("UserRevokeRole", newUser),
    change("UserDelete", newUser),
    change("RoleAdd", ({ i }) => ({ name: `new ${i}` })),
    change("RoleDelete", newUser),
    change("RoleGrantPermission", ({ n, i }) => ({ name: "app", perm: permissionFor(i % n) })),
    change("RoleRevokePermission", async ({ client, i }) => {
      await client.call("Auth/RoleGrantPermission", { name: "app", perm: permissionFor(-i - 1) });
      return { role: "app", ...permissionFor(-i - 1) };
    }),
  ],
};
