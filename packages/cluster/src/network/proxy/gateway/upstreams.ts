/** The endpoints of all Ingress backends, and the pool of connections to them. */
import { Agent } from "node:http";
import type { Address } from "../../socket-address.ts";
import { Balancer } from "../balancer.ts";
import type { IngressBackend } from "../ingress-table.ts";
import { addressKey } from "../messages.ts";

/** Further requests wait until a connection is free. */
const MAX_CONNECTIONS_PER_ENDPOINT = 256;
/** Shorter than the five seconds after which servers in Node.js close idle connections. */
const IDLE_MS = 4_000;

export class Upstreams {
  readonly agent = new Agent({
    keepAlive: true,
    maxSockets: MAX_CONNECTIONS_PER_ENDPOINT,
    maxFreeSockets: 32,
    timeout: IDLE_MS,
  });
  readonly #backends = new Map<string, { backend: IngressBackend; readonly balancer: Balancer }>();
  /** Functions that close upgraded connections, by backend and endpoint. */
  readonly #closersByEndpoint = new Map<string, Set<() => void>>();

  /**
   * Closes upgraded connections to endpoints that no longer belong to their Service, as the proxy does for the
   * Service's own address (tcp.ts).
   */
  update(backends: readonly IngressBackend[]): void {
    const wanted = new Set(backends.map(({ id }) => id));
    for (const id of this.#backends.keys()) if (!wanted.has(id)) this.#backends.delete(id);
    for (const backend of backends) {
      const known = this.#backends.get(backend.id);
      if (known) known.backend = backend;
      else this.#backends.set(backend.id, { backend, balancer: new Balancer() });
    }
    const kept = new Set(
      backends.flatMap(({ id, endpoints, draining }) => [...endpoints, ...draining].map((at) => key(id, at))),
    );
    for (const [endpoint, closers] of this.#closersByEndpoint)
      if (!kept.has(endpoint)) for (const close of [...closers]) close();
  }

  stop(): void {
    this.agent.destroy();
    for (const closers of this.#closersByEndpoint.values()) for (const close of [...closers]) close();
  }

  /** A ready endpoint that is not in `tried`. Undefined if there is none. */
  choose(id: string, client: string, tried: ReadonlySet<string>): Address | undefined {
    const known = this.#backends.get(id);
    return known?.balancer.choose(known.backend.endpoints, client, Date.now(), known.backend.affinitySeconds, tried);
  }

  /** Returns a function that unregisters `close`. */
  onEndpointRemoved(id: string, endpoint: Address, close: () => void): () => void {
    const closers = this.#closersByEndpoint.get(key(id, endpoint)) ?? new Set();
    this.#closersByEndpoint.set(key(id, endpoint), closers.add(close));
    return () => {
      closers.delete(close);
      if (closers.size === 0) this.#closersByEndpoint.delete(key(id, endpoint));
    };
  }
}

const key = (id: string, endpoint: Address): string => `${id} ${addressKey(endpoint)}`;
