/** Each user's effective permissions: the union of those of its roles. */
import type { Accounts } from "./accounts.ts";
import { intervalOf, type KeyInterval, KeyRangeSet } from "./ranges.ts";
import { ROOT, type Role, type User } from "./records.ts";

export interface UserPermissions {
  /** Whether the user may do everything. */
  readonly isRoot: boolean;
  readonly roles: readonly string[];
  readonly read: KeyRangeSet;
  readonly write: KeyRangeSet;
}

/** The permission types that allow reading and writing: etcd's READ is 0, WRITE 1 and READWRITE 2. */
const permTypes = { read: [0, 2], write: [1, 2] } as const;

export class PermissionCache {
  readonly #accounts: Pick<Accounts, "users" | "roles">;
  readonly #cache = new Map<string, UserPermissions>();

  constructor(accounts: Pick<Accounts, "users" | "roles">) {
    this.#accounts = accounts;
  }

  /** Undefined if there is no such user. */
  of(name: string): UserPermissions | undefined {
    const cached = this.#cache.get(name);
    if (cached !== undefined) return cached;
    const user = this.#accounts.users.get(name);
    if (user === undefined) return undefined;
    const permissions = permissionsOf(user, this.#accounts.roles);
    this.#cache.set(name, permissions);
    return permissions;
  }
}

function permissionsOf({ roles }: User, rolesByName: ReadonlyMap<string, Role>): UserPermissions {
  const permissions = roles.flatMap((name) => rolesByName.get(name)?.keyPermission ?? []);
  const spans = (types: readonly number[]): KeyInterval[] =>
    permissions
      .filter(({ permType }) => types.includes(permType))
      .map(({ key, rangeEnd }) => intervalOf(key, rangeEnd));
  return {
    isRoot: roles.includes(ROOT),
    roles,
    read: new KeyRangeSet(spans(permTypes.read)),
    write: new KeyRangeSet(spans(permTypes.write)),
  };
}
