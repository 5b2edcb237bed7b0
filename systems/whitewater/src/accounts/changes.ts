/** Applies the log's changes of users and roles. Refuses them for the same reasons as etcd, in the same order. */
import type { Permission } from "../proto/auth.ts";
import type { Message } from "../proto/message.ts";
import { Refused } from "../refused.ts";
import type { Accounts } from "./accounts.ts";
import type { accountCommands } from "./commands.ts";
import { ROOT, type Role, type User } from "./records.ts";

/** Tells caches of tokens and permissions about changes. */
export interface AccountEvents {
  /** `token` is the hash of a token, with one character per byte. */
  signedIn(user: string, token: string): void;
  /** The tokens of this user, or of all users, are no longer valid. */
  signedOut(user?: string): void;
  permissionsChanged(): void;
}

type Name = keyof typeof accountCommands;
type Request<N extends Name> = (typeof accountCommands)[N][1] extends Message<infer T> ? T : never;

type Applier<N extends Name> = (
  state: { readonly accounts: Accounts },
  request: Request<N>,
  events: AccountEvents,
) => void;

/** Limits on users plus roles, and on one role's permissions: all are in memory and in every snapshot. */
const MAX_RECORDS = 100_000;
const MAX_PERMISSIONS = 10_000;

export const accountAppliers: { readonly [N in Name]: Applier<N> } = {
  authEnable({ accounts }, _, events) {
    if (accounts.isEnabled) return;
    const rootUser = accounts.users.get(ROOT);
    if (rootUser === undefined) throw new Refused("root-user-not-exist");
    if (!rootUser.roles.includes(ROOT)) throw new Refused("root-role-not-exist");
    accounts.isEnabled = true;
    accounts.invalidatePermissions();
    events.permissionsChanged();
  },
  authDisable({ accounts }, _, events) {
    if (!accounts.isEnabled) return;
    accounts.isEnabled = false;
    events.signedOut();
    recordChange(accounts, events);
  },
  signIn({ accounts }, { name, token, revision }, events) {
    if (!accounts.isEnabled) throw new Refused("auth-not-enabled");
    if (accounts.revision !== revision) throw new Refused("auth-old-revision");
    events.signedIn(name, Buffer.from(token).toString("latin1"));
  },
  userAdd({ accounts }, { name, password, noPassword }, events) {
    if (name === "") throw new Refused("user-empty");
    if (accounts.users.has(name)) throw new Refused("user-exists");
    checkRoom(accounts);
    putUser(accounts, { name, password, roles: [], options: { noPassword } });
    recordChange(accounts, events);
  },
  userDelete({ accounts }, { name }, events) {
    if (accounts.isEnabled && name === ROOT) throw new Refused("invalid-auth-management");
    if (!accounts.users.delete(name)) throw new Refused("user-not-found");
    events.signedOut(name);
    recordChange(accounts, events);
  },
  userPassword({ accounts }, { name, password }, events) {
    const user = userOf(accounts, name);
    if (user.options?.noPassword !== true) putUser(accounts, { ...user, password });
    events.signedOut(name);
    recordChange(accounts, events);
  },
  userGrantRole({ accounts }, { user: name, role }, events) {
    const user = userOf(accounts, name);
    if (role !== ROOT && !accounts.roles.has(role)) throw new Refused("role-not-found");
    if (user.roles.includes(role)) return;
    putUser(accounts, { ...user, roles: [...user.roles, role].sort(compareBytewise) });
    recordChange(accounts, events);
  },
  userRevokeRole({ accounts }, { name, role }, events) {
    if (accounts.isEnabled && name === ROOT && role === ROOT) throw new Refused("invalid-auth-management");
    const user = userOf(accounts, name);
    if (!user.roles.includes(role)) throw new Refused("role-not-granted");
    putUser(accounts, withoutRole(user, role));
    recordChange(accounts, events);
  },
  roleAdd({ accounts }, { name }, events) {
    if (name === "") throw new Refused("role-empty");
    if (accounts.roles.has(name)) throw new Refused("role-exists");
    checkRoom(accounts);
    accounts.roles.set(name, { name, keyPermission: [] });
    recordChange(accounts, events);
  },
  roleDelete({ accounts }, { role }, events) {
    if (accounts.isEnabled && role === ROOT) throw new Refused("invalid-auth-management");
    if (!accounts.roles.delete(role)) throw new Refused("role-not-found");
    for (const user of accounts.users.values())
      if (user.roles.includes(role)) putUser(accounts, withoutRole(user, role));
    recordChange(accounts, events);
  },
  roleGrantPermission({ accounts }, { name, perm }, events) {
    if (perm === undefined) throw new Refused("permission-not-given");
    if (!isValidPermission(perm)) throw new Refused("invalid-auth-management");
    const { keyPermission: granted } = roleOf(accounts, name);
    const index = granted.findIndex((each) => isSameRange(each, perm));
    if (index < 0 && granted.length >= MAX_PERMISSIONS) throw new Refused("no-space");
    const permissions =
      index < 0 ? [...granted, perm].sort((a, b) => compareBytewise(a.key, b.key)) : granted.with(index, perm);
    accounts.roles.set(name, { name, keyPermission: permissions });
    recordChange(accounts, events);
  },
  roleRevokePermission({ accounts }, { role, key, rangeEnd }, events) {
    const { keyPermission } = roleOf(accounts, role);
    const kept = keyPermission.filter((each) => !isSameRange(each, { key, rangeEnd }));
    if (kept.length === keyPermission.length) throw new Refused("permission-not-granted");
    accounts.roles.set(role, { name: role, keyPermission: kept });
    recordChange(accounts, events);
  },
};

function recordChange(accounts: Accounts, events: AccountEvents): void {
  accounts.revision++;
  accounts.invalidatePermissions();
  events.permissionsChanged();
}

function checkRoom({ users, roles }: Accounts): void {
  if (users.size + roles.size >= MAX_RECORDS) throw new Refused("no-space");
}

/** Copies the password hash: the decoded one is a view of a log buffer, and would keep it from being freed. */
const putUser = ({ users }: Accounts, user: User): void =>
  void users.set(user.name, { ...user, password: Buffer.from(user.password) });

function userOf({ users }: Accounts, name: string): User {
  const user = users.get(name);
  if (user === undefined) throw new Refused("user-not-found");
  return user;
}

function roleOf({ roles }: Accounts, name: string): Role {
  const role = roles.get(name);
  if (role === undefined) throw new Refused("role-not-found");
  return role;
}

const withoutRole = (user: User, role: string): User => ({
  ...user,
  roles: user.roles.filter((each) => each !== role),
});

/** Whether it covers a key or a non-empty range, and its type is read (0), write (1) or both (2). */
const isValidPermission = ({ key, rangeEnd, permType }: Permission): boolean =>
  key !== "" && (rangeEnd === "" || rangeEnd === "\0" || rangeEnd > key) && permType >= 0 && permType <= 2;

type Range = Pick<Permission, "key" | "rangeEnd">;
const isSameRange = (a: Range, b: Range): boolean => a.key === b.key && a.rangeEnd === b.rangeEnd;

/** Compares text by bytes, as Go does. For keys (one character per byte) this equals string comparison. */
export const compareBytewise = (a: string, b: string): number => Buffer.compare(Buffer.from(a), Buffer.from(b));
