/** The Kubernetes API over HTTPS, for `kubectl` and client libraries. */

import { setMaxListeners } from "node:events";
import type { IncomingMessage, ServerResponse } from "node:http";
import { createServer, type Server } from "node:https";
import { type AddressInfo, createServer as createNetServer, type Server as NetServer } from "node:net";
import type { Duplex } from "node:stream";
import type { Kubelet } from "../kubelet/types.ts";
import type { AddressPlan } from "../machinery/address-plan.ts";
import type { ApiRegistry } from "../machinery/api-registry.ts";
import { inBackground, reportError } from "../machinery/background.ts";
import { systemClock } from "../machinery/clock.ts";
import { StatusError } from "../machinery/errors.ts";
import type { Clock } from "../machinery/types.ts";
import { registerLocalApis } from "./aggregation/local.ts";
import { publishFrontProxy } from "./aggregation/publish.ts";
import { openRemoteApis } from "./aggregation/remote.ts";
import { authenticate } from "./auth/authenticate.ts";
import { authorize } from "./auth/authorize.ts";
import { aggregateClusterRoles, bootstrapRbac } from "./auth/bootstrap.ts";
import { openRbac } from "./auth/rbac.ts";
import type { Tokens } from "./auth/tokens.ts";
import type { ApiCall, ApiContext, PodStreamHandler, RequestFaults } from "./context.ts";
import { type ConnectionLimits, defaultLimits, refuseConnection, serverOptions } from "./http/limits.ts";
import { parseRequest, type RequestInfo } from "./http/request-info.ts";
import { sendError } from "./http/respond.ts";
import { createRequestCounters } from "./metrics.ts";
import type { Pki } from "./pki/pki.ts";
import { signCertificateRequests } from "./pki/signing.ts";
import { createServiceRange, recordAddresses } from "./resources/addresses.ts";
import { findVirtual } from "./resources/virtual.ts";
import { route } from "./route.ts";
import { serveUpgrade } from "./upgrades.ts";

export interface ApiServerOptions {
  readonly registry: ApiRegistry;
  readonly kubelet: Kubelet;
  readonly pki: Pki;
  readonly tokens: Tokens;
  readonly plan: AddressPlan;
  readonly clock?: Clock | undefined;
  /** The address to listen on; default: the API server's address in the cluster's address plan. */
  readonly host?: string | undefined;
  /** Default 6443; 0 chooses a free port. */
  readonly port?: number | undefined;
  /** A second port, skipped if it is taken or needs privileges. Clients in pods expect 443. */
  readonly secondPort?: number | undefined;
  readonly limits?: Partial<ConnectionLimits> | undefined;
  /** Serves exec, attach and port-forward. If absent, those requests are refused. */
  readonly podStreams?: PodStreamHandler | undefined;
  /** Called before an authorized request is served, unless it upgrades its connection. */
  readonly faults?: RequestFaults | undefined;
  readonly ineffectiveFaults?: ApiContext["ineffectiveFaults"];
  /** Receives the server's own errors, which clients see as InternalError. Default: `console.error`. */
  readonly report?: ((error: unknown) => void) | undefined;
}

export interface ApiServer {
  /** The URL for kubeconfigs: `https://host:port`. */
  readonly url: string;
  readonly port: number;
  /** Whether the server also listens on the second port. */
  readonly hasSecondPort: boolean;
  /** Asks the server behind an APIService what it serves. Rejects with the reason if it does not answer. */
  discoverApi(name: string): Promise<void>;
  /** Ends watches and streams, waits at most a second for running requests, and frees the port. */
  stop(): Promise<void>;
}

const DEFAULT_PORT = 6443;
const STOP_GRACE_MS = 1000;

/** Resolves when the default roles exist and the port is open. */
export async function startApiServer(options: ApiServerOptions): Promise<ApiServer> {
  const { registry, kubelet, pki, tokens, plan, clock = systemClock, podStreams, report = console.error } = options;
  const stopping = new AbortController();
  setMaxListeners(0, stopping.signal); // each open watch adds a listener
  const rbac = openRbac(registry);
  const counters = createRequestCounters();
  const remoteApis = openRemoteApis(registry, pki, stopping.signal);
  const context: ApiContext = {
    registry,
    kubelet,
    tokens,
    rbac,
    remoteApis,
    clock,
    plan,
    counters,
    stopping: stopping.signal,
    podStreams,
    faults: options.faults,
    ineffectiveFaults: options.ineffectiveFaults,
    report,
  };
  await Promise.all([bootstrapRbac(registry), createServiceRange(registry, plan.services.at(0))]);
  const stops = [
    aggregateClusterRoles(registry),
    signCertificateRequests(registry, pki, report),
    recordAddresses(registry, report),
    registerLocalApis(registry, report),
    publishFrontProxy(registry, pki, report),
    () => rbac.stop(),
  ];

  const limits = { ...defaultLimits, ...options.limits };
  const clientAuth = { ca: pki.caPem, requestCert: true, rejectUnauthorized: false }; // optional: tokens work too
  const server = createServer({ cert: pki.certificatePem, key: pki.keyPem, ...clientAuth, ...serverOptions(limits) });
  server.maxConnections = limits.connections;
  server.on("request", (request, response) => inBackground(() => serve(context, request, response)));
  server.on("upgrade", (request, socket, head) => serveUpgrade(context, request, socket, head));
  // The server itself closes neither connections that switched to another protocol, nor silent ones.
  const upgraded = new Set<Duplex>();
  const connected = new Set<Duplex>();
  server.on("upgrade", (_request: IncomingMessage, socket: Duplex) => track(upgraded, socket));
  server.on("connection", (socket: Duplex) => track(connected, socket));
  const host = options.host ?? plan.apiServer;
  const port = await listen(server, host, options.port ?? DEFAULT_PORT);
  const secondServer =
    options.secondPort === undefined ? undefined : await listenOnSecondPort(server, host, options.secondPort);

  const shutDown = async () => {
    stopping.abort();
    for (const stop of stops) stop();
    for (const socket of upgraded) socket.destroy();
    server.closeIdleConnections();
    const graceTimer = setTimeout(() => {
      for (const socket of connected) socket.destroy();
    }, STOP_GRACE_MS);
    await Promise.all([close(server), secondServer && close(secondServer)]);
    clearTimeout(graceTimer);
  };
  let stopped: Promise<void> | undefined;
  const stop = () => {
    stopped ??= shutDown();
    return stopped;
  };
  const { discover: discoverApi } = remoteApis;
  return { url: `https://${host}:${port}`, port, hasSecondPort: secondServer !== undefined, discoverApi, stop };
}

async function serve(context: ApiContext, request: IncomingMessage, response: ServerResponse): Promise<void> {
  const { method = "GET", url = "/" } = request;
  let verb = method;
  let resource = "";
  try {
    const info = parseRequest(method, url);
    verb = info.verb;
    resource = resourceLabel(context.registry, info);
    const user = authenticate(request, info.path, context.tokens, context.rbac);
    authorize(context.rbac, user, info);
    const call: ApiCall = { request, response, info, user };
    // An injected fault may delay the request, or handle it itself and resolve with false.
    const fault = context.faults?.intercept(call);
    if (fault === undefined || (await fault)) await route(context, call);
  } catch (error) {
    if (!(error instanceof StatusError)) context.report(error);
    sendError(request, response, error);
  }
  context.counters.count(verb, resource, response.statusCode);
}

/** Empty unless this server has the resource: a URL may contain any text, and each label stays in memory. */
const resourceLabel = (registry: ApiRegistry, { group, version, resource }: RequestInfo): string =>
  registry.find(group, version, resource) || findVirtual(group, version, resource) ? resource : "";

function track(open: Set<Duplex>, socket: Duplex): void {
  open.add(socket);
  socket.on("close", () => open.delete(socket));
}

function listen(server: Server, host: string, port: number): Promise<number> {
  return new Promise((resolve, reject) => {
    server.once("error", reject);
    server.listen(port, host, () => {
      server.off("error", reject).on("error", reportError);
      server.on("clientError", refuseConnection);
      resolve((server.address() as AddressInfo).port);
    });
  });
}

/** Hands the port's connections to `server`. Undefined if the port can't be used. */
function listenOnSecondPort(server: Server, host: string, port: number): Promise<NetServer | undefined> {
  const secondServer = createNetServer((socket) => server.emit("connection", socket));
  secondServer.maxConnections = server.maxConnections;
  return new Promise((resolve) => {
    secondServer.on("error", () => resolve(undefined));
    secondServer.listen({ host, port, exclusive: true }, () => resolve(secondServer));
  });
}

const close = (server: NetServer): Promise<void> => new Promise((resolve) => void server.close(() => resolve()));
