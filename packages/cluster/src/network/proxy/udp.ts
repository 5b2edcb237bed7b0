/** Proxies one UDP port of a Service. Each client gets a flow: its own socket to an endpoint, closed when idle. */
import { createSocket, type RemoteInfo, type Socket } from "node:dgram";
import { isLoopback } from "../addresses.ts";
import type { Address } from "../socket-address.ts";
import { Balancer } from "./balancer.ts";
import { addressKey, endpointsFor, type ListenAddress, type ProxyRow } from "./messages.ts";

const IDLE_MS = 60_000;
/** The maximum number of clients for each listener. Datagrams from further clients are dropped. */
const MAX_FLOWS = 1024;
/** How many datagrams can wait until the socket to the endpoint is ready. */
const MAX_WAITING = 64;

interface Flow {
  readonly endpoint: string;
  send(bytes: Buffer): void;
  close(): void;
  lastUsed: number;
}

interface Listener {
  readonly server: Socket;
  readonly flows: Map<string, Flow>;
  readonly at: ListenAddress;
}

export class UdpPort {
  readonly #balancer = new Balancer();
  readonly #flowsOfListeners = new Set<Map<string, Flow>>();
  #row: ProxyRow;

  constructor(row: ProxyRow) {
    this.#row = row;
  }

  /** Drops flows to removed endpoints. The client's next datagram goes to another endpoint. */
  update(row: ProxyRow): void {
    this.#row = row;
    const kept = new Set([...row.endpoints, ...row.draining].map(addressKey));
    for (const flows of this.#flowsOfListeners)
      for (const flow of [...flows.values()]) if (!kept.has(flow.endpoint)) flow.close();
  }

  end(): void {
    this.update({ ...this.#row, endpoints: [], draining: [] });
  }

  listen(at: ListenAddress, listening: () => void, refused: (error: Error) => void): { close(): void } {
    const flows = new Map<string, Flow>();
    const server = createSocket("udp4");
    const sweep = setInterval(() => closeIdle(flows, Date.now() - IDLE_MS), IDLE_MS / 4).unref();
    this.#flowsOfListeners.add(flows);
    server.on("error", refused);
    server.on("message", (bytes, client) => this.#forward({ server, flows, at }, client, bytes));
    server.bind({ address: at.address, port: at.port, exclusive: true }, listening);
    return {
      close: () => {
        clearInterval(sweep);
        this.#flowsOfListeners.delete(flows);
        for (const flow of [...flows.values()]) flow.close();
        server.close();
      },
    };
  }

  #forward(listener: Listener, client: RemoteInfo, bytes: Buffer): void {
    const flow = listener.flows.get(addressKey(client)) ?? this.#flowFor(listener, client);
    if (!flow) return;
    flow.lastUsed = Date.now();
    flow.send(bytes);
  }

  #flowFor({ server, flows, at }: Listener, client: RemoteInfo): Flow | undefined {
    const { affinitySeconds } = this.#row;
    const endpoints = endpointsFor(this.#row, at, client.address);
    const endpoint = this.#balancer.choose(endpoints, client.address, Date.now(), affinitySeconds);
    if (!endpoint || flows.size >= MAX_FLOWS) return undefined;
    const key = addressKey(client);
    const reply = (bytes: Buffer): void => server.send(bytes, client.port, client.address, () => {});
    const flow = openFlow(endpoint, client.address, reply, () => flows.delete(key));
    flows.set(key, flow);
    return flow;
  }
}

function openFlow(endpoint: Address, client: string, reply: (bytes: Buffer) => void, onClosed: () => void): Flow {
  const upstream = createSocket("udp4");
  // Datagrams that arrived before the socket was connected; undefined from then on.
  let waiting: Buffer[] | undefined = [];
  const close = (): void => {
    upstream.removeAllListeners("message").on("error", () => {});
    onClosed();
    try {
      upstream.close();
    } catch {
      // The socket was already closed.
    }
  };
  upstream.on("message", reply);
  upstream.on("error", close);
  // Send from the client's own address, so that the endpoint's NetworkPolicy sees the client and not the proxy.
  upstream.bind({ address: isLoopback(client) ? client : "0.0.0.0", port: 0, exclusive: true }, () =>
    upstream.connect(endpoint.port, endpoint.address, (error?: Error) => {
      if (error) return close();
      for (const bytes of waiting ?? []) upstream.send(bytes, () => {});
      waiting = undefined;
    }),
  );
  const send = (bytes: Buffer): void => {
    if (!waiting) upstream.send(bytes, () => {});
    else if (waiting.length < MAX_WAITING) waiting.push(bytes);
  };
  return { endpoint: addressKey(endpoint), send, close, lastUsed: Date.now() };
}

function closeIdle(flows: Map<string, Flow>, before: number): void {
  for (const flow of [...flows.values()]) if (flow.lastUsed < before) flow.close();
}
