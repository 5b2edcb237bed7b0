/** Injects faults between clients and the API server. */
import type { ServerResponse } from "node:http";
import type { ApiCall, RequestFaults } from "../apiserver/context.ts";

/** The rule of one fault: which calls it affects, and what it does to them. */
export interface ApiFaultRule {
  readonly matches: (call: ApiCall) => boolean;
  /** Resolves with whether the request should continue. Rejects with the StatusError to send. */
  readonly apply: (call: ApiCall) => Promise<boolean>;
}

const GROUP = "faults.coracle.dev";

export class ApiFaults implements RequestFaults {
  readonly #rules = new Set<ApiFaultRule>();
  readonly #watches = new Set<ApiCall>();

  intercept(call: ApiCall): Promise<boolean> | undefined {
    // Discovery and faults themselves are never affected, so that whoever injected a fault can always clear it.
    if (!call.info.isResource || call.info.group === GROUP) return undefined;
    if (call.info.verb === "watch") this.#remember(call);
    const matching = [...this.#rules].filter(({ matches }) => matches(call));
    return matching.length === 0 ? undefined : applyInOrder(matching, call);
  }

  /** Activates the rule. Returns a function that removes it. */
  add(rule: ApiFaultRule): () => void {
    this.#rules.add(rule);
    return () => void this.#rules.delete(rule);
  }

  /** Cuts the matching watches that are open now. Returns how many there were. */
  cutWatches(matches: (call: ApiCall) => boolean): number {
    const calls = [...this.#watches].filter(matches);
    for (const { response } of calls) dropConnection(response);
    return calls.length;
  }

  #remember(call: ApiCall): void {
    this.#watches.add(call);
    call.response.once("close", () => this.#watches.delete(call));
  }
}

async function applyInOrder(rules: readonly ApiFaultRule[], call: ApiCall): Promise<boolean> {
  for (const rule of rules) if (!(await rule.apply(call))) return false;
  return true;
}

/** Closes the connection without a response. */
export const dropConnection = (response: ServerResponse): void => void response.socket?.destroy();

/** Resolves when the client has disconnected. */
export const clientDisconnected = (response: ServerResponse): Promise<void> =>
  new Promise((resolve) => {
    if (response.destroyed || response.closed) resolve();
    else response.once("close", () => resolve());
  });

/** Cuts the connection instead of sending the response. */
export function loseAnswer(response: ServerResponse): void {
  const lose = (): boolean => {
    dropConnection(response);
    return false;
  };
  const end = (): ServerResponse => {
    lose();
    return response;
  };
  Object.assign(response, { write: lose, flushHeaders: lose, end });
}
