/**
 * A client's calls that were parsed and checked, but did not fit into the previous group. They may wait for long, as
 * behind replies that the client does not read. So they are checked again if the answer may have changed.
 */
import type { User } from "./acl/user.ts";
import { checkAgain } from "./calls.ts";
import type { Call } from "./session/call.ts";
import { DEFAULT_USER } from "./session/client-state.ts";
import type { Session } from "./session/session.ts";

const refusesSome = ({ backend, eviction, longScript }: Session["server"]): boolean =>
  longScript.refusal !== undefined || eviction.isFull || backend.store.isImporting;

export class DeferredCalls {
  /** The next call is last. */
  readonly stack: Call[] = [];
  readonly #session: Session;
  /** How many calls at the bottom of the stack must be checked again. */
  #staleCount = 0;
  #rules: User | string | undefined;

  constructor(session: Session) {
    this.#session = session;
  }

  /** Call this before each group is collected. */
  beginGroup(): void {
    const { client, server } = this.#session;
    const isStored = client.user !== DEFAULT_USER && !server.backend.store.isRestoring;
    const rules = isStored ? server.users.find(client.user) : server.users.defaultRules;
    if (this.stack.length > 0 && (rules !== this.#rules || refusesSome(server))) this.#staleCount = this.stack.length;
    this.#rules = rules;
  }

  /** The stack must not be empty. With `name`, a call of another command is left there, unchecked. */
  take(name: string | undefined, isInMulti: boolean): Call | undefined {
    const call = this.stack.at(-1) as Call;
    if (name !== undefined && call.kind !== "reply" && call.name !== name) return undefined;
    this.stack.pop();
    if (this.stack.length >= this.#staleCount) return call;
    this.#staleCount = this.stack.length;
    return checkAgain(call, this.#session, isInMulti);
  }
}
