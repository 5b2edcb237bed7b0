/** The administration of users and roles, limited to what one caller is authorized to see and change. */

import { compareBytewise } from "../accounts/changes.ts";
import type { accountCommands } from "../accounts/commands.ts";
import type { Role, User } from "../accounts/records.ts";
import type { Permission } from "../proto/auth.ts";
import type { Draft } from "../proto/message.ts";
import { refuse } from "../refusals.ts";
import type { Request } from "../store/commands.ts";
import { type PermissionCheck, requireOwnRole, requireOwnUser, requireRoot } from "../store/permission-checks.ts";
import type { CallerGuard } from "./guard.ts";
import { isUsableHash, type PasswordHasher } from "./passwords.ts";

export type AccountCommand = keyof typeof accountCommands;

export interface AdministrationOptions {
  readonly guard: CallerGuard;
  readonly passwords: Pick<PasswordHasher, "hash">;
  /** Sends a change through the log in the caller's name. */
  readonly change: <N extends AccountCommand>(
    name: N,
    request: Draft<Request<N>>,
    guard: CallerGuard,
    signal?: AbortSignal,
  ) => Promise<void>;
  readonly barrier: (signal?: AbortSignal) => Promise<void>;
}

export class Administration {
  readonly #options: AdministrationOptions;

  constructor(options: AdministrationOptions) {
    this.#options = options;
  }

  async status(): Promise<{ readonly enabled: boolean; readonly authRevision: number }> {
    await this.#options.barrier();
    const { isEnabled, revision } = this.#accounts;
    return { enabled: isEnabled, authRevision: revision };
  }

  /** Makes any change except those with a password, which `addUser` and `changePassword` hash first. */
  change<N extends AccountCommand>(name: N, request: Draft<Request<N>>, signal?: AbortSignal): Promise<void> {
    return this.#options.change(name, request, this.#options.guard, signal);
  }

  /** Without a password, the user can only sign in with a client certificate whose common name is `name`. */
  async addUser(name: string, password: string | undefined, signal?: AbortSignal): Promise<void> {
    if (name === "") throw refuse("user-empty");
    const hashed = password === undefined ? undefined : await this.#options.passwords.hash(password);
    return this.change("userAdd", { name, password: hashed, noPassword: hashed === undefined }, signal);
  }

  async changePassword(name: string, password: string, signal?: AbortSignal): Promise<void> {
    return this.change("userPassword", { name, password: await this.#options.passwords.hash(password) }, signal);
  }

  /** Rejects with `invalid-password-hash` if nobody could sign in with this hash. */
  async changePasswordHash(name: string, hash: Uint8Array): Promise<void> {
    if (!isUsableHash(Buffer.from(hash).toString())) throw refuse("invalid-password-hash");
    return this.change("userPassword", { name, password: hash });
  }

  async userRoles(name: string, signal?: AbortSignal): Promise<readonly string[]> {
    await this.#authorizeRead(requireOwnUser, name, signal);
    return getOrRefuse<User>(this.#accounts.users, name, "user-not-found").roles;
  }

  async permissions(role: string, signal?: AbortSignal): Promise<readonly Permission[]> {
    await this.#authorizeRead(requireOwnRole, role, signal);
    return getOrRefuse<Role>(this.#accounts.roles, role, "role-not-found").keyPermission;
  }

  async users(signal?: AbortSignal): Promise<readonly string[]> {
    await this.#authorizeRead(requireRoot, undefined, signal);
    return [...this.#accounts.users.keys()].sort(compareBytewise);
  }

  async roles(signal?: AbortSignal): Promise<readonly string[]> {
    await this.#authorizeRead(requireRoot, undefined, signal);
    return [...this.#accounts.roles.keys()].sort(compareBytewise);
  }

  get #accounts() {
    return this.#options.guard.store.accounts;
  }

  async #authorizeRead<T>(authorize: PermissionCheck<T>, subject: T, signal: AbortSignal | undefined): Promise<void> {
    await this.#options.barrier(signal);
    await this.#options.guard.checkPermission(authorize, subject, signal);
  }
}

function getOrRefuse<T>(
  records: ReadonlyMap<string, T>,
  name: string,
  refusal: "user-not-found" | "role-not-found",
): T {
  const record = records.get(name);
  if (record === undefined) throw refuse(refusal);
  return record;
}
