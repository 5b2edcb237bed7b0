/** The server on etcd's client port: accepts connections, and routes them to gRPC or to the JSON gateway. */

import { createServer, type Server, type Socket } from "node:net";
import {
  createSecureContext,
  createServer as createTlsServer,
  type SecureContextOptions,
  TLSSocket,
  type TlsOptions,
} from "node:tls";
import { residentBytes } from "@coracle/base";
import { acceptInBatches } from "@coracle/base/accept";
import { type RequestGuard, requestGuard, type SourceCheck, trustedNetworks } from "@coracle/pod";
import type { Member } from "@coracle/raft";
import type { Auth } from "../auth/auth.ts";
import { WhitewaterError } from "../errors.ts";
import { commonNameOf } from "../http/allowed-names.ts";
import { hasVerifiedCertificate, trackSockets } from "../http/sockets.ts";
import type { Kv } from "../kv/types.ts";
import { createAuthInterceptor } from "./auth-interceptor.ts";
import { CallStats } from "./call-stats.ts";
import { ConnectionGate } from "./connection-gate.ts";
import { type EtcdContext, type EtcdRaft, idOf, type MemberContext } from "./context.ts";
import { gateway } from "./gateway/gateway.ts";
import { Http1Server } from "./gateway/http1.ts";
import { dispatch, type Methods } from "./grpc.ts";
import { MemoryBudget } from "./http2/budget.ts";
import type { Call } from "./http2/call.ts";
import { Connection } from "./http2/connection.ts";
import { ConnectionLimiter, type LimitedConnection, makeRoom } from "./http2/connection-limiter.ts";
import type { Exchange } from "./http2/exchange.ts";
import { defaultLimits, type Http2Limits } from "./http2/limits.ts";
import { ProtocolDetector } from "./protocol-detector.ts";
import { authMethods } from "./services/auth.ts";
import { clusterMethods } from "./services/cluster.ts";
import { electionMethods } from "./services/election.ts";
import { healthMethods } from "./services/health.ts";
import { kvMethods } from "./services/kv.ts";
import { leaseMethods } from "./services/lease.ts";
import { lockMethods } from "./services/lock.ts";
import { maintenanceMethods } from "./services/maintenance.ts";
import { watchMethods } from "./services/watch.ts";

export interface ServeEtcdOptions {
  readonly kv: Kv;
  /** Wraps `kv` in each caller's permission checks. */
  readonly auth: Auth;
  readonly raft: EtcdRaft;
  readonly host: string;
  /** 0 picks a free port. */
  readonly port: number;
  /** The URLs at which clients reach a member. Default: port 2379 at its host. */
  readonly clientUrls?: (member: Member) => readonly string[];
  /** Certificate and key. With `ca`, clients must have a certificate of that CA. */
  readonly tls?: SecureContextOptions | undefined;
  /** Whether the common name of a client's certificate is its user name, if it sends no token. */
  readonly clientCertAuth?: boolean;
  /** Default 1.5 MiB. Messages may be 512 KiB larger. */
  readonly maxRequestBytes?: number;
  /** Default 10,000. If there are more, an idle connection is closed. */
  readonly maxConnections?: number;
  /** Watches of all clients together, each of which takes about 2.5 KB. Default 100,000. More are refused. */
  readonly maxWatches?: number;
  readonly limits?: Partial<Http2Limits>;
  /** Default 10 minutes, as in etcd. */
  readonly progressIntervalMs?: number;
  /** A stream with etcd's require-leader flag ends after this long without a leader. Default 3 s: three elections. */
  readonly leaderlessMs?: number;
  /** Checks Host and Origin of HTTP requests. Default: refuses other origins, and host names in public DNS. */
  readonly guard?: RequestGuard;
  /** Who is served while authentication is off. Default: private networks. */
  readonly isTrusted?: SourceCheck;
  readonly callStats?: CallStats;
  /** The metrics for Prometheus at `/metrics`. Default: the memory of this process. */
  readonly metrics?: () => Promise<string>;
  /** Connections wait until this resolves. It must not reject. Default: they don't wait. */
  readonly ready?: Promise<void>;
  /** Called for errors that should not happen. They are defects of ours, and the client gets an internal error. */
  readonly onFault?: (error: unknown) => void;
}

export interface EtcdServer {
  readonly port: number;
  connections(): number;
  /** Uses new TLS files for all connections from now on. */
  setTls(tls: SecureContextOptions): void;
  /** Accepts no more calls, lets those under way finish for `graceMs`, and then closes all connections. Idempotent. */
  stop(graceMs?: number): Promise<void>;
}

const MAX_DRAINING_CONNECTIONS = 100;
/** @limit whitewater: etcd client connections per member | an idle connection is closed */
const MAX_CONNECTIONS = 10_000;
const SEND_AWAY_EVERY_MS = 1000;
/** How much larger than `maxRequestBytes` a gRPC message may be. */
const OVERHEAD_BYTES = 512 * 1024;

export async function serveEtcd(options: ServeEtcdOptions): Promise<EtcdServer> {
  const { maxRequestBytes = 1.5 * 1024 * 1024, maxConnections = MAX_CONNECTIONS, onFault = () => {} } = options;
  const { callStats = new CallStats(), isTrusted = trustedNetworks() } = options;
  const limits = { ...defaultLimits, maxMessageBytes: maxRequestBytes + OVERHEAD_BYTES, ...options.limits };
  const { context, release } = contextOf(options, maxRequestBytes, onFault);
  const { resolveMethod, methods } = createAuthInterceptor(options.auth, context, methodsOf);
  const openCall = dispatch(resolveMethod, callStats, onFault);
  const { maxMessageBytes, maxKeptBytes, prefaceTimeoutMs } = limits;
  const serveHttp = gateway({
    context,
    methods,
    open: openCall,
    guard: options.guard ?? requestGuard(),
    maxMessageBytes,
  });
  const connections = new Set<LimitedConnection>();
  const budget = new MemoryBudget(maxKeptBytes);
  const limiter = new ConnectionLimiter(connections, budget);
  const http1 = new Http1Server(limits, budget);

  const accept = (socket: Socket): void => {
    if (connections.size >= maxConnections && !makeRoom(connections)) return void socket.destroy();
    socket.setNoDelay(true);
    socket.setKeepAlive(true, 30_000);
    const commonName = options.clientCertAuth === true ? certifiedName(socket) : undefined;
    const isUntrusted = !isTrusted(socket) && !hasVerifiedCertificate(socket);
    const client = { address: socket.remoteAddress ?? "", commonName, isUntrusted };
    const handlers = {
      call: (call: Call) => openCall(call, client),
      web: (exchange: Exchange) => serveHttp(exchange, client),
      callStats,
    };
    const connection = new ProtocolDetector(socket, prefaceTimeoutMs, (isHttp2, first) => {
      if (!isHttp2) return http1.take(socket, first, handlers.web);
      const connection = new Connection(socket, limits, budget, handlers);
      socket.emit("data", first); // Replay the bytes that the detector has read.
      return connection;
    });
    connections.add(connection);
    socket.once("close", () => connections.delete(connection));
  };
  const { tls, ready = Promise.resolve() } = options;
  const gate = new ConnectionGate(ready, accept);
  const tlsServer =
    tls === undefined
      ? undefined
      : createTlsServer({ ...tlsOptions(tls, prefaceTimeoutMs), ALPNProtocols: ["h2", "http/1.1"] }, gate.onConnection);
  const server: Server = tlsServer ?? createServer(gate.onConnection);
  // Connections that are closed to make room still exist for a moment.
  server.maxConnections = maxConnections + MAX_DRAINING_CONNECTIONS;
  tlsServer?.on("tlsClientError", (_error, socket) => socket.destroy());
  const closeSockets = trackSockets(server);
  acceptInBatches(server);
  await listen(server, options);
  const address = server.address();
  const sendingAway = keepSendingAway(connections, context.whyNotServing);

  let stopping: Promise<void> | undefined;
  return {
    port: typeof address === "object" && address !== null ? address.port : options.port,
    connections: () => connections.size,
    setTls: (renewed) => tlsServer?.setSecureContext(tlsOptions(renewed, prefaceTimeoutMs)),
    stop(graceMs = 1000) {
      limiter.stop();
      clearInterval(sendingAway);
      gate.close();
      stopping ??= stop(server, connections, closeSockets, graceMs).finally(() => {
        http1.stop();
        release();
      });
      return stopping;
    },
  };
}

/** So that clients look for the site that serves. Calls under way are finished, and a new connection has time for its first. */
function keepSendingAway(connections: ReadonlySet<LimitedConnection>, whyNotServing: () => string | undefined) {
  let earlier: readonly LimitedConnection[] = [];
  return setInterval(() => {
    const isServing = whyNotServing() === undefined;
    if (!isServing) for (const connection of earlier) if (connections.has(connection)) connection.drain();
    earlier = isServing ? [] : [...connections];
  }, SEND_AWAY_EVERY_MS).unref();
}

async function stop(
  server: Server,
  connections: ReadonlySet<LimitedConnection>,
  closeSockets: () => void,
  graceMs: number,
): Promise<void> {
  const closed = new Promise<void>((resolve) => server.close(() => resolve()));
  for (const connection of connections) connection.drain();
  const deadline = setTimeout(() => {
    for (const connection of connections) connection.destroy();
    closeSockets();
  }, graceMs);
  await closed;
  clearTimeout(deadline);
}

function listen(server: Server, { host, port }: ServeEtcdOptions): Promise<void> {
  return new Promise((resolve, reject) => {
    server.once("error", (cause) =>
      reject(new WhitewaterError("listen", `cannot listen for etcd's clients on ${host}:${port}`, { cause })),
    );
    server.listen(port, host, () => resolve());
  });
}

/** Throws at once if the files don't fit together, instead of when the first client connects. */
function tlsOptions(files: SecureContextOptions, handshakeTimeout: number): TlsOptions {
  createSecureContext(files);
  const requiresClientCert = files.ca !== undefined;
  return { ...files, requestCert: requiresClientCert, rejectUnauthorized: requiresClientCert, handshakeTimeout };
}

const certifiedName = (socket: Socket): string | undefined =>
  socket instanceof TLSSocket && socket.authorized ? commonNameOf(socket.getPeerCertificate()) : undefined;

export const methodsOf = (context: EtcdContext): Methods =>
  new Map(
    [
      kvMethods,
      watchMethods,
      leaseMethods,
      clusterMethods,
      maintenanceMethods,
      authMethods,
      lockMethods,
      electionMethods,
      healthMethods,
    ].flatMap((service) => service(context)),
  );

function contextOf(options: ServeEtcdOptions, maxRequestBytes: number, onFault: (error: unknown) => void) {
  const { kv, raft, clientUrls = defaultClientUrls, maxWatches = 100_000 } = options;
  const { progressIntervalMs = 600_000, leaderlessMs = 3000, metrics = memoryMetric } = options;
  const { id, clusterId, term, leader } = raft.status();
  let raftTerm = term;
  let hasLeader = leader !== undefined;
  const release = raft.subscribe((status) => {
    raftTerm = status.term;
    hasLeader = status.leader !== undefined;
  });
  const memberId = idOf(id);
  const cluster = idOf(clusterId);
  const header: EtcdContext["header"] = (revision = kv.status().revision) => ({
    clusterId: cluster,
    memberId,
    revision,
    raftTerm,
  });
  const context: MemberContext = {
    kv,
    raft,
    header,
    hasLeader: () => hasLeader,
    whyNotServing: () => options.auth.whyNotServing?.(),
    clientUrls,
    maxRequestBytes,
    maxWatches,
    progressIntervalMs,
    leaderlessMs,
    metrics,
    onFault,
  };
  return { context, release };
}

const memoryMetric = async (): Promise<string> => `process_resident_memory_bytes ${residentBytes()}\n`;

const defaultClientUrls = ({ address }: Member): string[] => [
  `http://${address.slice(0, address.lastIndexOf(":"))}:2379`,
];
