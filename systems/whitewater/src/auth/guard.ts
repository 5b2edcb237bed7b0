/** Checks one caller's permissions against this member's copy of the users and roles. */

import { type AuthInfo, PermissionChecker } from "../accounts/access.ts";
import { WhitewaterError } from "../errors.ts";
import { Refused } from "../refused.ts";
import type { PermissionCheck } from "../store/permission-checks.ts";
import { runInSlices } from "../store/steps.ts";
import type { Store } from "../store/types.ts";
import type { Identity } from "./tokens.ts";

export interface CallerGuardOptions {
  readonly store: Pick<Store, "accounts" | "lease" | "leases">;
  /** Resolves once this member has caught up. */
  readonly barrier: (signal?: AbortSignal) => Promise<void>;
}

export class CallerGuard {
  readonly store: CallerGuardOptions["store"];
  readonly #barrier: CallerGuardOptions["barrier"];
  readonly #identity: Identity | undefined;

  constructor({ store, barrier }: CallerGuardOptions, identity: Identity | undefined) {
    this.store = store;
    this.#barrier = barrier;
    this.#identity = identity;
  }

  /** The sender to put into the log. Undefined while authentication is off, or if the caller has not signed in. */
  get authInfo(): AuthInfo | undefined {
    const { isEnabled, revision } = this.store.accounts;
    if (this.#identity === undefined || !isEnabled) return undefined;
    return { user: this.#identity.user, revision: this.#identity.revision ?? revision };
  }

  get access(): PermissionChecker {
    return new PermissionChecker(this.store.accounts, this.authInfo);
  }

  /**
   * Rights for something that was already allowed and continues, such as a watch. An outdated token only prevents new
   * requests.
   */
  get ongoingAccess(): PermissionChecker {
    const { accounts } = this.store;
    return new PermissionChecker(
      accounts,
      this.#identity && { user: this.#identity.user, revision: accounts.revision },
    );
  }

  /**
   * Resolves if the caller may do this. Before it refuses, this member catches up, because new rights may already be
   * known elsewhere.
   */
  async checkPermission<T>(authorize: PermissionCheck<T>, request: T, signal?: AbortSignal): Promise<void> {
    if (!this.store.accounts.isEnabled) return;
    try {
      await this.#check(authorize, request);
    } catch (error) {
      if (!(error instanceof Refused)) throw error;
      await this.#barrier(signal);
      await this.#check(authorize, request).catch(rethrow);
    }
  }

  /** Whether to retry: the request was not applied, because permissions changed after it was proposed. */
  shouldRetry(error: unknown): boolean {
    const isOld = error instanceof WhitewaterError && error.code === "auth-old-revision";
    return isOld && this.#identity !== undefined && this.#identity.revision === undefined;
  }

  async #check<T>(authorize: PermissionCheck<T>, request: T): Promise<void> {
    await runInSlices(authorize(this.access, { get: (id) => this.store.lease(id) }, request));
  }
}

export function rethrow(error: unknown): never {
  throw error instanceof Refused ? error.toError() : error;
}
