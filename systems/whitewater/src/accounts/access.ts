/** Permission checks for the sender of one request. While authentication is off, everything is allowed. */
import { Refused } from "../refused.ts";
import type { Accounts } from "./accounts.ts";
import { intervalOf } from "./ranges.ts";
import type { UserPermissions } from "./user-permissions.ts";

/** The sender of a request, as recorded in the log. */
export interface AuthInfo {
  readonly user: string;
  /** Revision of the users and roles when the sender signed in. */
  readonly revision: number;
}

export class PermissionChecker {
  readonly #accounts: Accounts;
  readonly #authInfo: AuthInfo | undefined;

  constructor(accounts: Accounts, authInfo: AuthInfo | undefined) {
    this.#accounts = accounts;
    this.#authInfo = authInfo;
  }

  get #permissions(): UserPermissions | undefined {
    return this.#authInfo && this.#accounts.permissions.of(this.#authInfo.user);
  }

  get isRoot(): boolean {
    return !this.#accounts.isEnabled || this.#permissions?.isRoot === true;
  }

  /** Throws Refused unless the sender has signed in. All methods below throw Refused, too. */
  requireSignedIn(): void {
    if (this.#accounts.isEnabled && this.#authInfo === undefined) throw new Refused("user-empty");
  }

  /**
   * Requires the role root. The token's auth revision is not checked, so that one token can make several changes of
   * users in a row.
   */
  requireRoot(): void {
    if (!this.#accounts.isEnabled) return;
    this.requireSignedIn();
    const permissions = this.#permissions;
    if (permissions === undefined) throw new Refused("user-not-found");
    if (!permissions.isRoot) throw new Refused("permission-denied");
  }

  read(key: string, rangeEnd = ""): void {
    this.#requireRange("read", key, rangeEnd);
  }

  write(key: string, rangeEnd = ""): void {
    this.#requireRange("write", key, rangeEnd);
  }

  requireUserOrRoot(name: string): void {
    if ((this.#authInfo?.user ?? "") !== name) this.requireRoot();
  }

  requireRoleOrRoot(name: string): void {
    if (this.#permissions?.roles.includes(name) !== true) this.requireRoot();
  }

  /** Whether `read` or `write` would pass. It does not throw. */
  allows(kind: "read" | "write", key: string, rangeEnd: string): boolean {
    return this.#refusal(kind, key, rangeEnd) === undefined;
  }

  #requireRange(kind: "read" | "write", key: string, rangeEnd: string): void {
    const refusal = this.#refusal(kind, key, rangeEnd);
    if (refusal) throw new Refused(refusal);
  }

  #refusal(kind: "read" | "write", key: string, rangeEnd: string) {
    const accounts = this.#accounts;
    const authInfo = this.#authInfo;
    if (!accounts.isEnabled) return undefined;
    if (authInfo === undefined) return "user-empty";
    // Rights may have changed since the sender signed in, so it must sign in again.
    if (authInfo.revision < accounts.revision) return "auth-old-revision";
    const permissions = this.#permissions;
    return permissions?.isRoot || permissions?.[kind].covers(intervalOf(key, rangeEnd))
      ? undefined
      : "permission-denied";
  }
}
