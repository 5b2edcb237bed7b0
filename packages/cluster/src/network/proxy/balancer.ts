/** Round-robin load balancing over the endpoints of a Service port, with ClientIP session affinity. */

import { LruMap } from "../../machinery/lru-map.ts";
import type { Address } from "../socket-address.ts";
import { addressKey } from "./messages.ts";

/** How many clients each port remembers for session affinity. Beyond this, the least recently seen is dropped. */
const MAX_CLIENTS = 10_000;

/**
 * Chooses the endpoints in turn. If the Service uses session affinity, each client keeps its endpoint. Pure, except for
 * the clients that it remembers.
 */
export class Balancer {
  readonly #clients = new LruMap<{ readonly endpoint: string; readonly until: number }>(MAX_CLIENTS);
  #turn = 0;

  /** The endpoint for a new connection. Skips those in `tried`; undefined if none is left. `now` is in milliseconds. */
  choose(
    endpoints: readonly Address[],
    client: string,
    now: number,
    affinitySeconds?: number,
    tried: ReadonlySet<string> = new Set(),
  ): Address | undefined {
    const untried = endpoints.filter((endpoint) => !tried.has(addressKey(endpoint)));
    const chosen = (affinitySeconds !== undefined && this.#remembered(untried, client, now)) || this.#next(untried);
    if (chosen && affinitySeconds !== undefined)
      this.#clients.set(client, { endpoint: addressKey(chosen), until: now + affinitySeconds * 1000 });
    return chosen;
  }

  #next(untried: readonly Address[]): Address | undefined {
    return untried.length === 0 ? undefined : untried[this.#turn++ % untried.length];
  }

  #remembered(untried: readonly Address[], client: string, now: number): Address | undefined {
    const known = this.#clients.peek(client);
    return known && known.until > now ? untried.find((endpoint) => addressKey(endpoint) === known.endpoint) : undefined;
  }
}
