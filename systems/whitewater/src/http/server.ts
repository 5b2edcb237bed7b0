/** The HTTP server, one port for clients, health probes and peers. Peers upgrade connections to Raft's protocol. */

import { createServer, type IncomingMessage, type Server, type ServerOptions, type ServerResponse } from "node:http";
import { createServer as createTlsServer } from "node:https";
import type { AddressInfo, Socket } from "node:net";
import type { Duplex } from "node:stream";
import type { TLSSocket } from "node:tls";
import { acceptInBatches } from "@coracle/base/accept";
import { type Logger, type RequestGuard, type SourceCheck, trustedNetworks } from "@coracle/pod";
import { tokenIn } from "../auth/caller.ts";
import { messageOf, WhitewaterError } from "../errors.ts";
import { isAllowed } from "./allowed-names.ts";
import { type RouteRequest, readBody } from "./call.ts";
import { contextForCaller, type HttpContext } from "./context.ts";
import { INSTALL_PATH, INSTALL_PROTOCOL, PEER_PATH, RAFT_PATH, RAFT_PROTOCOL } from "./peer-paths.ts";
import { provenCall } from "./request-proof.ts";
import { errorResponse, failure, type RouteResponse, write } from "./response.ts";
import { findRoute, type Route } from "./routes.ts";
import { hasVerifiedCertificate, trackSockets } from "./sockets.ts";
import { followTls, readTls, type TlsFiles } from "./tls.ts";

export interface HttpLimits {
  readonly maxConnections: number;
  /** Requests that may be under way at the same time, including watches. */
  readonly maxRequests: number;
  readonly maxBodyBytes: number;
  readonly requestMs: number;
}

export interface HttpOptions {
  readonly host: string | undefined;
  readonly port: number;
  readonly tls: TlsFiles | undefined;
  readonly limits: HttpLimits;
  /** Keeps web pages of other sites out. */
  readonly guard: RequestGuard;
  /** Who is served while authentication is off. Default: private networks. */
  readonly isTrusted?: SourceCheck;
  readonly context: HttpContext;
  readonly logger: Logger;
}

export interface HttpServer {
  readonly port: number;
  requests(): number;
  /** From now on each response closes its connection, so that clients leave between two requests. */
  drain?(): void;
  stop(): Promise<void>;
}

/** Time for sending a request's headers. A slower client would only occupy the connection. */
const HEADERS_TIMEOUT_MS = 10_000;
const MAX_HEAD_BYTES = 16_384;
/** How often Node looks for clients that are too slow. Its default is half a minute. */
const CHECK_INTERVAL_MS = 1000;
/** Paths that the health checks of packages/pod answer. */
const HEALTH_PATHS = /^\/(healthz\/|metrics$|witness$|integrity(\/verify)?$)/;

/** Starts the server. Rejects with `listen` if the address is taken. */
export async function serveHttp(options: HttpOptions): Promise<HttpServer> {
  const listener = new Listener(options);
  await listener.listen();
  return listener;
}

class Listener implements HttpServer {
  readonly #options: HttpOptions;
  readonly #server: Server;
  readonly #closeSockets: () => void;
  /** Peers' connections after the upgrade to Raft. Node's server no longer closes them, so `stop` does. */
  readonly #upgraded = new Set<Duplex>();
  readonly #runningRequests = new Set<AbortController>();
  readonly #isTrustedSource: SourceCheck;
  #isDraining = false;
  #isStopping = false;
  #stopFollowingTls = (): void => undefined;

  constructor(options: HttpOptions) {
    this.#options = options;
    this.#isTrustedSource = options.isTrusted ?? trustedNetworks();
    const { tls, limits } = options;
    const headersTimeout = Math.min(HEADERS_TIMEOUT_MS, limits.requestMs);
    const http = {
      requestTimeout: limits.requestMs + headersTimeout,
      headersTimeout,
      connectionsCheckingInterval: Math.min(CHECK_INTERVAL_MS, limits.requestMs),
      maxHeaderSize: MAX_HEAD_BYTES,
    };
    this.#server = tls ? this.#createTlsServer(tls, http) : createServer(http);
    acceptInBatches(this.#server);
    this.#closeSockets = trackSockets(this.#server);
    this.#server.maxConnections = limits.maxConnections;
    this.#server.on("request", (request, response) => void this.#handle(request, response));
    this.#server.on("upgrade", (request, socket, head) => this.#upgrade(request, socket, head));
    this.#server.on("clientError", refuseMalformed);
  }

  /** Clients need no certificate. The paths for members check whether there is one. */
  #createTlsServer(tls: TlsFiles, http: ServerOptions): Server {
    const server = createTlsServer({ ...http, ...readTls(tls), requestCert: true, rejectUnauthorized: false });
    this.#stopFollowingTls = followTls(tls, this.#options.logger, (renewed) => server.setSecureContext(renewed));
    return server;
  }

  get port(): number {
    return (this.#server.address() as AddressInfo | null)?.port ?? 0;
  }

  requests(): number {
    return this.#runningRequests.size;
  }

  listen(): Promise<void> {
    const { host, port } = this.#options;
    return new Promise((resolve, reject) => {
      this.#server.once("error", (cause) =>
        reject(new WhitewaterError("listen", `Port ${port} can't be listened on: ${messageOf(cause)}`, { cause })),
      );
      this.#server.listen({ port, ...(host !== undefined && { host }) }, resolve);
    });
  }

  drain(): void {
    this.#isDraining = true;
  }

  async stop(): Promise<void> {
    if (this.#isStopping) return;
    this.#isStopping = true;
    this.#stopFollowingTls();
    for (const call of this.#runningRequests) call.abort();
    for (const socket of this.#upgraded) socket.destroy();
    await new Promise<void>((resolve) => {
      this.#server.close(() => resolve());
      this.#server.closeIdleConnections();
      // Requests under way have their own deadlines, but a stopping pod does not wait for them.
      setImmediate(() => {
        this.#server.closeAllConnections();
        this.#closeSockets();
      });
    });
  }

  async #handle(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const [path = ""] = (request.url ?? "/").split("?", 1);
    const { context, limits, logger } = this.#options;
    if (this.#isDraining) response.setHeader("connection", "close");
    if (HEALTH_PATHS.test(path)) return context.health.handle(request, response);
    const refused = this.#checkOrigin(request, path);
    if (refused) return this.#refuse(request, response, refused);
    const found = findRoute(request.method ?? "", path);
    if (!("route" in found)) return this.#refuse(request, response, found);
    if (this.#runningRequests.size >= limits.maxRequests)
      return this.#refuse(request, response, tooMany(limits.maxRequests));
    const controller = new AbortController();
    this.#runningRequests.add(controller);
    const end = (): void => controller.abort();
    response.once("close", end);
    const timer = found.route.isEndless ? undefined : setTimeout(end, limits.requestMs);
    try {
      await this.#run(found.route, found.rest, request, response, controller.signal);
    } catch (error) {
      logger.warn("an answer could not be written", { path, error });
      response.destroy();
    } finally {
      clearTimeout(timer);
      this.#runningRequests.delete(controller);
    }
  }

  async #run(
    route: Route,
    rest: string,
    request: IncomingMessage,
    response: ServerResponse,
    signal: AbortSignal,
  ): Promise<void> {
    const { context, limits } = this.#options;
    const url = new URL(request.url ?? "/", "http://localhost");
    const call: RouteRequest = {
      method: request.method ?? "",
      path: request.url ?? "/",
      rest,
      query: url.searchParams,
      headers: request.headers,
      address: request.socket.remoteAddress ?? "",
      isPeer: this.#isPeer(request.socket),
      scheme: this.#options.tls ? "https" : "http",
      signal,
      body: (maxBytes = limits.maxBodyBytes) => readBody(request, maxBytes),
    };
    const run = async () => {
      if (route.isForPeers && !call.isPeer) return notAPeer();
      const token = tokenIn((name) => [request.headers[name]].flat()[0]);
      const proven = route.takesProof && context.secrets && provenCall(context.secrets, call, Date.now());
      const isUntrusted = !this.#isTrustedSource(request.socket) && !hasVerifiedCertificate(request.socket);
      const caller = proven ? "member" : { token, commonName: undefined, address: call.address, isUntrusted };
      return route.run(await contextForCaller(context, route.access, caller), proven || call);
    };
    await write(response, await run().catch(errorResponse));
    // Discard a body that nobody has read, or it would be taken for the next request.
    if (!request.readableEnded) request.resume();
  }

  #checkOrigin(request: IncomingMessage, path: string): RouteResponse | undefined {
    // Members may use any host name that their discovery shows. Browsers send an origin with every POST and upgrade,
    // and members never do.
    if (path === PEER_PATH || path === RAFT_PATH)
      return request.headers.origin === undefined ? undefined : failure(403, "forbidden", "This path is for members.");
    const refused = this.#options.guard(request);
    return refused && failure(refused.status, "forbidden", `${refused.message}. Nothing was done.`);
  }

  #refuse(request: IncomingMessage, response: ServerResponse, answer: ReturnType<typeof failure>): Promise<void> {
    request.resume();
    return write(response, answer);
  }

  #isPeer(socket: Socket | Duplex): boolean {
    const { tls, context } = this.#options;
    // Unless members must prove their secret afterwards, only their address speaks for them.
    if (tls === undefined) return context.isProofRequired?.() === true || this.#isTrustedSource(socket as Socket);
    const secured = socket as TLSSocket;
    return secured.authorized === true && isAllowed(tls.allowed, secured.getPeerCertificate());
  }

  /** Accepts a member that wants to use Raft, or the backup agent. The handshake that follows checks who it is. */
  #upgrade(request: IncomingMessage, socket: Duplex, head: Buffer): void {
    const member = this.#options.context.member();
    // The agent has no certificate. Its handshake always takes proof of the members' secret.
    const isAgent = request.url === INSTALL_PATH;
    const protocol = isAgent ? INSTALL_PROTOCOL : RAFT_PROTOCOL;
    const refusal =
      (!isAgent && request.url !== RAFT_PATH) || request.headers.upgrade !== protocol
        ? "404 Not Found"
        : !(isAgent || this.#isPeer(socket)) || this.#checkOrigin(request, RAFT_PATH) !== undefined
          ? "403 Forbidden"
          : member === undefined || this.#isStopping
            ? "503 Service Unavailable"
            : undefined;
    socket.on("error", () => socket.destroy());
    if (refusal !== undefined || !member) return void socket.end(`HTTP/1.1 ${refusal}\r\nconnection: close\r\n\r\n`);
    this.#upgraded.add(socket);
    socket.once("close", () => this.#upgraded.delete(socket));
    socket.write(`HTTP/1.1 101 Switching Protocols\r\nconnection: upgrade\r\nupgrade: ${protocol}\r\n\r\n`);
    (isAgent ? member.installReceiver : member.raft).accept(socket, head);
  }
}

/** Time for the client to read an error. Closing at once, with unread input, would send RST and lose the answer. */
const LINGER_MS = 1000;

const PARSE_ERRORS: Readonly<Record<string, readonly [string, { readonly code: string; readonly message: string }]>> = {
  HPE_HEADER_OVERFLOW: [
    "431 Request Header Fields Too Large",
    { code: "too-large", message: `Path and headers may have ${MAX_HEAD_BYTES} bytes.` },
  ],
  ERR_HTTP_REQUEST_TIMEOUT: [
    "408 Request Timeout",
    { code: "timeout", message: "The request did not come in time. Nothing was done." },
  ],
};

/** Answers a request that can't be parsed, and ends its connection. */
function refuseMalformed({ code }: NodeJS.ErrnoException, socket: Duplex): void {
  if (code === "ECONNRESET") return void socket.destroy();
  if (!socket.writable) return;
  const [status, error] = PARSE_ERRORS[code ?? ""] ?? [
    "400 Bad Request",
    { code: "bad-request", message: "This is not an HTTP request." },
  ];
  const body = JSON.stringify({ error });
  const head = `HTTP/1.1 ${status}\r\nconnection: close\r\ncontent-type: application/json\r\ncontent-length: ${body.length}`;
  socket.end(`${head}\r\n\r\n${body}`);
  setTimeout(() => socket.destroy(), LINGER_MS).unref();
}

const tooMany = (limit: number) =>
  failure(429, "overloaded", `${limit} requests are under way already.`, { "retry-after": "1" });

const notAPeer = () =>
  failure(
    403,
    "forbidden",
    "This path is for members: it takes a member's certificate, of the cluster's CA. Without TLS or a secret, it takes a private address or one in TRUSTED_NETWORKS.",
  );
