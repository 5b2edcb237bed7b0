/** Exchanges a user's password for a token. */

import type { User } from "../accounts/records.ts";
import { systemCode } from "../errors.ts";
import { refuse } from "../refusals.ts";
import type { Store } from "../store/types.ts";
import type { LoginThrottle } from "./login-throttle.ts";
import type { PasswordHasher } from "./passwords.ts";
import type { Tokens } from "./tokens.ts";

export interface SignInDependencies {
  readonly accounts: () => Store["accounts"];
  /** Resolves when this member has caught up. */
  readonly barrier: (signal?: AbortSignal) => Promise<void>;
  readonly passwords: Pick<PasswordHasher, "verify">;
  readonly tokens: Pick<Tokens, "issue">;
  readonly throttle: LoginThrottle;
  readonly onWrongPassword: (user: string, address: string) => void;
}

/** Maximum number of attempts if users change while someone signs in. */
const MAX_ATTEMPTS = 10;

export class SignIn {
  readonly #deps: SignInDependencies;

  constructor(deps: SignInDependencies) {
    this.#deps = deps;
  }

  /** Checks the password and resolves with a token. */
  async authenticate(name: string, password: string, address: string, signal?: AbortSignal): Promise<string> {
    const { accounts, barrier, tokens } = this.#deps;
    await barrier(signal);
    let verifiedUser: User | undefined;
    for (let attempt = 1; ; attempt++) {
      const { isEnabled, users, revision } = accounts();
      const user = users.get(name);
      if (!isEnabled) throw refuse("auth-not-enabled");
      if (user?.options?.noPassword === true) throw refuse("no-password-user");
      if (user === undefined || user !== verifiedUser) {
        if (!(await this.#verifyPassword(user, name, password, address))) throw refuse("auth-failed");
        // The user may have changed meanwhile, so look it up again.
        verifiedUser = user;
        continue;
      }
      try {
        return await tokens.issue(name, revision, signal);
      } catch (error) {
        if (attempt >= MAX_ATTEMPTS || systemCode(error) !== "auth-old-revision") throw error;
      }
    }
  }

  async #verifyPassword(user: User | undefined, name: string, password: string, address: string): Promise<boolean> {
    const { throttle, passwords, onWrongPassword } = this.#deps;
    const key = `${address} ${name}`;
    await throttle.waitForAttempt(key);
    if (await passwords.verify(password, user?.password ?? new Uint8Array())) {
      throttle.recordSuccess(key);
      return true;
    }
    throttle.recordFailure(key);
    onWrongPassword(name, address);
    return false;
  }
}
