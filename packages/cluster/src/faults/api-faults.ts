/** Injects faults between clients and the API server. */
import type { ServerResponse } from "node:http";
import type { Call, RequestFaults } from "../apiserver/context.ts";

/** The rule of one fault: which calls it affects, and what it does to them. */
export interface ApiRule {
  readonly meets: (call: Call) => boolean;
  /** Resolves with whether the request should continue. Rejects with the StatusError to send. */
  readonly strike: (call: Call) => Promise<boolean>;
}

const GROUP = "faults.coracle.dev";

export class ApiFaults implements RequestFaults {
  readonly #rules = new Set<ApiRule>();
  readonly #watches = new Set<Call>();

  meet(call: Call): Promise<boolean> | undefined {
    // Discovery and faults themselves are never affected, so that whoever injected a fault can always clear it.
    if (!call.info.isResource || call.info.group === GROUP) return undefined;
    if (call.info.verb === "watch") this.#remember(call);
    const met = [...this.#rules].filter(({ meets }) => meets(call));
    return met.length === 0 ? undefined : strikeInTurn(met, call);
  }

  /** Activates the rule. Returns a function that removes it. */
  add(rule: ApiRule): () => void {
    this.#rules.add(rule);
    return () => void this.#rules.delete(rule);
  }

  /** Cuts the matching watches that are open now. Returns how many there were. */
  cutWatches(meets: (call: Call) => boolean): number {
    const calls = [...this.#watches].filter(meets);
    for (const { response } of calls) cut(response);
    return calls.length;
  }

  #remember(call: Call): void {
    this.#watches.add(call);
    call.response.once("close", () => this.#watches.delete(call));
  }
}

async function strikeInTurn(rules: readonly ApiRule[], call: Call): Promise<boolean> {
  for (const rule of rules) if (!(await rule.strike(call))) return false;
  return true;
}

/** Closes the connection without a response. */
export const cut = (response: ServerResponse): void => void response.socket?.destroy();

/** Resolves when the client has disconnected. */
export const gone = (response: ServerResponse): Promise<void> =>
  new Promise((resolve) => {
    if (response.destroyed || response.closed) resolve();
    else response.once("close", () => resolve());
  });

/** Cuts the connection instead of sending the response. */
export function loseAnswer(response: ServerResponse): void {
  const lose = (): boolean => {
    cut(response);
    return false;
  };
  const end = (): ServerResponse => {
    lose();
    return response;
  };
  Object.assign(response, { write: lose, flushHeaders: lose, end });
}
