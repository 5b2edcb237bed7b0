/** Proxies the TCP connections of one Service port to its endpoints. */
import { connect, createServer, type Server, type Socket } from "node:net";
import { FULL_BACKLOG } from "@coracle/base/accept";
import { isLoopback } from "../addresses.ts";
import type { Address } from "../socket-address.ts";
import { abandonWithClient } from "./abandon.ts";
import { Balancer } from "./balancer.ts";
import { addressKey, endpointsFor, type ListenAddress, type ProxyRow } from "./messages.ts";
import { reset, splice } from "./splice.ts";

/** How many more connections the whole proxy can hold. Beyond this, new ones are reset. */
export interface ConnectionBudget {
  left: number;
}

const MAX_ATTEMPTS = 3;
/**
 * After a pod has left the Service, it has this much time to finish its responses. For example, the response to a
 * switchover that was requested through the Service itself.
 */
const DRAIN_MS = 1000;

export class TcpPort {
  readonly #balancer = new Balancer();
  /** For each open connection, a function that resets it. Called when its endpoint is removed. */
  readonly #abortsByEndpoint = new Map<string, Set<() => void>>();
  readonly #budget: ConnectionBudget;
  #row: ProxyRow;

  constructor(row: ProxyRow, budget: ConnectionBudget) {
    this.#row = row;
    this.#budget = budget;
  }

  /**
   * Resets connections to endpoints that no longer belong to this Service, after `DRAIN_MS`. kube-proxy leaves TCP
   * connections open. But a Service such as `role=master` selects pods by their current role. A client that stays
   * connected to a demoted primary would still send writes, which are refused, or worse, read stale data. After a
   * reset, the client connects again and reaches the new primary. Pods that are only unready or terminating stay in the
   * slices and keep their connections while they drain. So does a pod that has announced a drain.
   */
  update(row: ProxyRow): void {
    this.#row = row;
    for (const endpoint of this.#abortsByEndpoint.keys())
      if (!this.#hasEndpoint(endpoint)) setTimeout(() => this.#resetIfRemoved(endpoint), DRAIN_MS).unref();
  }

  /** Must be called when the Service is gone. */
  end(): void {
    this.#row = { ...this.#row, endpoints: [], draining: [], drainingUntil: {} };
    for (const endpoint of [...this.#abortsByEndpoint.keys()]) this.#resetIfRemoved(endpoint);
  }

  #resetIfRemoved(endpoint: string): void {
    if (this.#hasEndpoint(endpoint) || !this.#abortsByEndpoint.has(endpoint)) return;
    const until = this.#row.drainingUntil?.[endpoint.slice(0, endpoint.lastIndexOf(":"))] ?? 0;
    if (Date.now() < until) setTimeout(() => this.#resetIfRemoved(endpoint), DRAIN_MS).unref();
    else for (const abort of [...(this.#abortsByEndpoint.get(endpoint) ?? [])]) abort();
  }

  #hasEndpoint(endpoint: string): boolean {
    return [...this.#row.endpoints, ...this.#row.draining].some((address) => addressKey(address) === endpoint);
  }

  listen(at: ListenAddress, listening: () => void, refused: (error: Error) => void): { close(): void } {
    const options = { allowHalfOpen: true, pauseOnConnect: true, noDelay: true };
    const server: Server = createServer(options, (client) => this.#accept(client, at));
    let isClosed = false;
    server.on("error", refused);
    server.listen({ host: at.address, port: at.port, exclusive: true, backlog: FULL_BACKLOG }, () => {
      // `close` does not stop a server that is about to listen, so close it again here.
      if (isClosed) server.close();
      else listening();
    });
    return {
      close() {
        isClosed = true;
        server.close();
      },
    };
  }

  #accept(client: Socket, at: ListenAddress): void {
    if (this.#budget.left <= 0) {
      reset(client);
      return;
    }
    this.#budget.left--;
    client.once("close", () => this.#budget.left++);
    client.on("error", () => client.destroy());
    this.#connect(client, at, new Set());
  }

  /**
   * Connects the client to an endpoint. If an endpoint refuses the connection, for example because its process just
   * ended, another one is tried. The client does not notice.
   */
  #connect(client: Socket, at: ListenAddress, tried: Set<string>): void {
    const from = client.remoteAddress ?? "";
    const { affinitySeconds } = this.#row;
    const endpoints = endpointsFor(this.#row, at, from);
    const endpoint = this.#balancer.choose(endpoints, from, Date.now(), affinitySeconds, tried);
    if (!endpoint || tried.size >= MAX_ATTEMPTS || client.destroyed) {
      reset(client);
      return;
    }
    const upstream = connect({
      host: endpoint.address,
      port: endpoint.port,
      allowHalfOpen: true,
      noDelay: true,
      ...sourceOf(from),
    });
    const onRefusal = (): void => this.#connect(client, at, tried.add(addressKey(endpoint)));
    const stopWatching = abandonWithClient(client, upstream);
    upstream.once("error", stopWatching).once("error", onRefusal);
    upstream.once("connect", () => {
      stopWatching();
      upstream.off("error", stopWatching).off("error", onRefusal);
      if (this.#hasEndpoint(addressKey(endpoint))) return this.#forward(client, upstream, endpoint);
      // The endpoint was removed meanwhile.
      upstream.destroy();
      onRefusal();
    });
  }

  #forward(client: Socket, upstream: Socket, endpoint: Address): void {
    const abort = (): void => {
      reset(client);
      reset(upstream);
    };
    const open = this.#abortsOf(addressKey(endpoint)).add(abort);
    const closed = (): void => {
      open.delete(abort);
      if (open.size === 0) this.#abortsByEndpoint.delete(addressKey(endpoint));
    };
    splice(client, upstream);
    upstream.once("close", closed);
  }

  #abortsOf(endpoint: string): Set<() => void> {
    const open = this.#abortsByEndpoint.get(endpoint) ?? new Set();
    this.#abortsByEndpoint.set(endpoint, open);
    return open;
  }
}

/**
 * Makes the connection to the endpoint come from the client's own address, so that the endpoint sees the client and not
 * the proxy. This works because any process can bind any loopback address. The NetworkPolicy of the endpoint depends on
 * it.
 */
const sourceOf = (client: string): { localAddress?: string } =>
  isLoopback(client) && client !== HOST_ADDRESS ? { localAddress: client } : {};

/** The kernel uses this source address for loopback connections anyway. Binding it would cost a system call. */
const HOST_ADDRESS = "127.0.0.1";
