/** The cluster's DNS server, in the role of CoreDNS. */
import { createSocket, type Socket as UdpSocket } from "node:dgram";
import { once } from "node:events";
import { createServer, type Server, type Socket } from "node:net";
import type { AddressPlan } from "../../machinery/address-plan.ts";
import { reportError } from "../../machinery/background.ts";
import { systemClock } from "../../machinery/clock.ts";
import type { Clock, Registry } from "../../machinery/types.ts";
import { NetworkError } from "../errors.ts";
import { AnswerCache } from "./cache.ts";
import { followCluster } from "./cluster-zone.ts";
import { delayedWatch } from "./delayed-watch.ts";
import { Forwarder, hostResolvers, type Upstream } from "./forward.ts";
import { reverseDomainOf } from "./resolve.ts";
import {
  createInterceptedResponder,
  createResponder,
  type DnsIntercept,
  type Responder,
  withServFail,
} from "./responder.ts";
import { serveConnection } from "./tcp.ts";

const MAX_CONNECTIONS = 256;
/** How many UDP queries are answered at the same time. Further ones are dropped, and their clients ask again. */
const MAX_CONCURRENT_QUERIES = 1024;

export interface DnsOptions {
  readonly registry: Pick<Registry, "subscribe">;
  readonly plan: Pick<AddressPlan, "dns" | "dnsPort" | "domain">;
  /** The resolvers for names outside the cluster; default: from /etc/resolv.conf. If empty, such names are refused. */
  readonly upstreams?: readonly Upstream[];
  readonly clock?: Clock;
  /** How long answers are cached, including "no such name". By default they are not cached. */
  readonly cacheSeconds?: number;
  /** Delays changes of a Service's endpoints by this time. By default there is no delay. */
  readonly endpointDelayMs?: number;
  /** Called for every query before it is answered. */
  readonly intercept?: DnsIntercept;
}

/**
 * Starts the cluster's DNS server on plan.dns:plan.dnsPort, for UDP and TCP. It follows the Kubernetes DNS
 * specification inside plan.domain, and asks the host's resolvers for other names.
 * @throws NetworkError CannotListen
 */
export async function startDns(options: DnsOptions): Promise<{ stop(): Promise<void> }> {
  const { plan, clock = systemClock, cacheSeconds = 0, endpointDelayMs = 0 } = options;
  const forwarder = new Forwarder(options.upstreams ?? (await hostResolvers(plan.dns)), clock);
  const { zone, stop: unfollow } = followCluster(withDelayedEndpoints(options.registry, clock, endpointDelayMs), plan);
  const cache = cacheSeconds > 0 ? new AnswerCache(cacheSeconds, clock) : undefined;
  const authority = { zone, domain: plan.domain, reverseDomain: reverseDomainOf(plan.dns) };
  const { intercept } = options;
  const respond = withServFail(
    intercept
      ? createInterceptedResponder(authority, forwarder, intercept, cache)
      : createResponder(authority, forwarder, cache),
  );
  const connections = new Set<Socket>();
  const udp = udpServer(respond);
  const tcp = tcpServer(respond, connections);
  let stopped: Promise<void> | undefined;
  const stop = (): Promise<void> => {
    stopped ??= (async () => {
      unfollow();
      forwarder.stop();
      for (const socket of connections) socket.destroy();
      await Promise.all([closeUdp(udp), closeTcp(tcp)]);
    })();
    return stopped;
  };
  try {
    udp.bind({ address: plan.dns, port: plan.dnsPort, exclusive: true });
    await once(udp, "listening");
    tcp.listen({ host: plan.dns, port: plan.dnsPort, exclusive: true });
    await once(tcp, "listening");
  } catch (error) {
    await stop();
    throw new NetworkError("CannotListen", `cluster DNS cannot listen on ${plan.dns}:${plan.dnsPort}`, error);
  }
  for (const server of [udp, tcp]) server.on("error", reportError);
  return { stop };
}

function withDelayedEndpoints(registry: DnsOptions["registry"], clock: Clock, delayMs: number): DnsOptions["registry"] {
  if (delayMs === 0) return registry;
  const delayed = delayedWatch(registry, clock, delayMs);
  return {
    subscribe: (resource, listener) =>
      (resource === "endpointslices.discovery.k8s.io" ? delayed : registry).subscribe(resource, listener),
  };
}

function udpServer(respond: Responder): UdpSocket {
  const socket = createSocket("udp4");
  let queriesInProgress = 0;
  socket.on("message", async (bytes, peer) => {
    if (queriesInProgress >= MAX_CONCURRENT_QUERIES) return;
    queriesInProgress++;
    const reply = await respond(bytes, "udp", peer.address);
    queriesInProgress--;
    // Ignore errors: they mean that this client can't be reached. It would ask again.
    if (reply) sendQuietly(socket, reply, peer.port, peer.address);
  });
  return socket;
}

function sendQuietly(socket: UdpSocket, bytes: Buffer, port: number, address: string): void {
  try {
    socket.send(bytes, port, address, () => {});
  } catch {
    // The socket was closed meanwhile, or the client's port is 0.
  }
}

function tcpServer(respond: Responder, connections: Set<Socket>): Server {
  const server = createServer({ allowHalfOpen: true }, (socket) => {
    connections.add(socket);
    socket.once("close", () => connections.delete(socket));
    serveConnection(socket, respond);
  });
  server.maxConnections = MAX_CONNECTIONS;
  return server;
}

const closeUdp = (socket: UdpSocket): Promise<void> =>
  new Promise((resolve) => {
    try {
      socket.close(() => resolve());
    } catch {
      // The socket was never bound.
      resolve();
    }
  });

const closeTcp = (server: Server): Promise<void> => new Promise((resolve) => void server.close(() => resolve()));
