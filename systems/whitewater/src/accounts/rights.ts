/** Each user's effective permissions: the union of those of its roles. */
import type { Accounts } from "./accounts.ts";
import { Ranges, type Span, spanOf } from "./ranges.ts";
import { ROOT, type Role, type User } from "./records.ts";

export interface UserRights {
  /** Whether the user may do everything. */
  readonly isRoot: boolean;
  readonly roles: readonly string[];
  readonly read: Ranges;
  readonly write: Ranges;
}

/** The types of permission that allow reading and writing. */
const given = { read: [0, 2], write: [1, 2] } as const;

export class Rights {
  readonly #accounts: Pick<Accounts, "users" | "roles">;
  readonly #known = new Map<string, UserRights>();

  constructor(accounts: Pick<Accounts, "users" | "roles">) {
    this.#accounts = accounts;
  }

  /** Undefined if there is no such user. */
  of(name: string): UserRights | undefined {
    const known = this.#known.get(name);
    if (known !== undefined) return known;
    const user = this.#accounts.users.get(name);
    if (user === undefined) return undefined;
    const made = rightsOf(user, this.#accounts.roles);
    this.#known.set(name, made);
    return made;
  }
}

function rightsOf({ roles }: User, all: ReadonlyMap<string, Role>): UserRights {
  const permissions = roles.flatMap((name) => all.get(name)?.keyPermission ?? []);
  const spans = (types: readonly number[]): Span[] =>
    permissions.filter(({ permType }) => types.includes(permType)).map(({ key, rangeEnd }) => spanOf(key, rangeEnd));
  return {
    isRoot: roles.includes(ROOT),
    roles,
    read: new Ranges(spans(given.read)),
    write: new Ranges(spans(given.write)),
  };
}
