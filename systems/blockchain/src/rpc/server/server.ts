/** JSON-RPC over HTTP, and the REST interface beside it. */
import { once } from "node:events";
import { createServer, type IncomingMessage, type Server, type ServerResponse } from "node:http";
import { type Logger, type RequestGuard, requestGuard } from "@coracle/pod";
import { messageOf } from "../../errors.ts";
import { BufferBudget } from "../../limits/buffer-budget.ts";
import { limits } from "../../limits/limits.ts";
import { Semaphore } from "../../limits/semaphore.ts";
import type { Invoke } from "../method.ts";
import { REST_PATH, type Rest } from "../rest/rest.ts";
import type { RpcAccess } from "./access.ts";
import { clientCheck } from "./clients.ts";
import { Connections } from "./connections.ts";
import { type ClientLimits, end, exchange, JSON_TYPE } from "./exchange.ts";
import { answer } from "./protocol.ts";

/**
 * Enough for a block of four million bytes in hexadecimal, and the rest of the request.
 * @limit blockchain: a JSON-RPC request | it gets status 413
 */
const MAX_BODY_BYTES = 10 * 1024 * 1024;
/** The maximum size of a REST body. Anybody may send one, and the largest valid one has 1084 bytes. */
const MAX_REST_BYTES = 64 * 1024;
/**
 * @limit blockchain: connections to a node's JSON-RPC port | an idle, unauthenticated connection is closed. If there is
 * none, the new connection is closed
 */
const MAX_CONNECTIONS = 128;
/**
 * How many calls may run at once. Further ones are refused.
 * @limit blockchain: JSON-RPC calls in progress on a node | further calls get status 503
 */
const MAX_CALLS = 64;
/**
 * The same for REST. Anybody may use it, so it must not take the slots of authenticated callers.
 * @limit blockchain: requests in progress on a node's REST interface, `/rest` | further requests get status 503
 */
const MAX_REST_CALLS = 32;
const MAX_URL_LENGTH = 8192;
const STOP_GRACE_MS = 2000;
const LARGE_AT_ONCE = 2;

export interface RpcServer {
  readonly port: number;
  /** Idempotent. */
  stop(): Promise<void>;
}

export interface RpcServerOptions {
  readonly host: string;
  /** With 0, a free port is chosen. */
  readonly port: number;
  readonly access: RpcAccess;
  readonly invoke: Invoke;
  /** Answers what everybody may read without a password. Default: nobody may. */
  readonly rest?: Rest | undefined;
  readonly logger: Logger;
  /** Default: the guard for ALLOWED_HOSTS and ALLOWED_ORIGINS. */
  readonly guard?: RequestGuard;
  /** Addresses and subnets that may call besides this machine. Default: all that reach the port. */
  readonly clients?: readonly string[] | undefined;
  /** How long a connection may be idle. Default: 30 seconds. */
  readonly idleMs?: number | undefined;
  /** Default: a sixteenth of the memory. */
  readonly maxAnswerBytes?: number;
}

interface Capacity {
  readonly calls: ClientLimits;
  readonly rest: ClientLimits;
  readonly connections: Connections;
}

export async function startRpcServer(options: RpcServerOptions): Promise<RpcServer> {
  const stopping = new AbortController();
  const connections = new Connections(MAX_CONNECTIONS);
  const { guard = requestGuard(), idleMs = 30_000, maxAnswerBytes = limits.answerBytes } = options;
  const clientLimits = (maxBodyBytes: number, calls: number, bytes: number): ClientLimits => ({
    maxBodyBytes,
    calls: new Semaphore(calls),
    large: new Semaphore(LARGE_AT_ONCE),
    bytes: new BufferBudget(bytes),
    idleMs,
    stopping: stopping.signal,
  });
  const capacity: Capacity = {
    calls: clientLimits(MAX_BODY_BYTES, MAX_CALLS, 2 * maxAnswerBytes),
    rest: clientLimits(MAX_REST_BYTES, MAX_REST_CALLS, maxAnswerBytes),
    connections,
  };
  const isClient = clientCheck(options.clients);
  const server = createServer({ requestTimeout: 60_000, headersTimeout: 10_000, keepAliveTimeout: idleMs });
  server.on("connection", (socket) => connections.add(socket));
  server.on("request", (request, response) => {
    if (!isClient(request.socket.remoteAddress ?? "")) return void end(response, 403, "");
    serve(request, response, { ...options, guard }, capacity).catch((error: unknown) => {
      options.logger.warn("a call could not be answered", { reason: messageOf(error) });
      response.destroy();
    });
  });
  server.listen({ host: options.host, port: options.port });
  await once(server, "listening");
  const address = server.address();
  let stopped: Promise<void> | undefined;
  return {
    port: typeof address === "object" && address !== null ? address.port : options.port,
    stop() {
      stopped ??= stopServer(server, stopping);
      return stopped;
    },
  };
}

async function stopServer(server: Server, stopping: AbortController): Promise<void> {
  stopping.abort();
  const closed = new Promise<void>((resolve) => server.close(() => resolve()));
  server.closeIdleConnections();
  const timer = setTimeout(() => server.closeAllConnections(), STOP_GRACE_MS);
  await closed;
  clearTimeout(timer);
}

/**
 * Only browsers are checked. Programs may use any name for this node, but a web page must not reach it under a name of
 * its own and guess passwords.
 */
const isFromBrowser = ({ headers }: IncomingMessage): boolean =>
  headers.origin !== undefined || headers["sec-fetch-site"] !== undefined;

async function serve(
  request: IncomingMessage,
  response: ServerResponse,
  { access, invoke, guard, rest, logger, maxAnswerBytes: maxBytes }: RpcServerOptions & { guard: RequestGuard },
  capacity: Capacity,
): Promise<void> {
  const { url = "/", socket } = request;
  capacity.connections.markActive(socket);
  const refusal = isFromBrowser(request) ? guard(request) : undefined;
  if (refusal) return void end(response, refusal.status, `${refusal.message}\n`);
  if (rest && url.startsWith(REST_PATH))
    return exchange(request, response, capacity.rest, (body, signal, reservation) =>
      rest(url, body, signal, { maxBytes, reservation }),
    );
  if (url.length > MAX_URL_LENGTH) return void end(response, 400, "");
  const wallet = walletOf(url);
  if (wallet === undefined) return void end(response, 404, "");
  if (request.method !== "POST") return void end(response, 405, "JSONRPC server handles only POST requests\n");
  if (!access.isAllowed(request.headers.authorization)) {
    response.setHeader("WWW-Authenticate", 'Basic realm="jsonrpc"');
    return void end(response, 401, "");
  }
  capacity.connections.markAuthenticated(socket);
  const invokeLogged: Invoke = (name, params, call) => {
    // The method's name is not validated yet, so log it only if it is harmless.
    logger.debug("call", { method: /^\w{1,64}$/.test(name) ? name : "unknown" });
    return invoke(name, params, call);
  };
  return exchange(request, response, capacity.calls, async (body, signal, reservation) => {
    const call = { signal, wallet: wallet || undefined };
    return { ...(await answer(body.toString("utf8"), invokeLogged, call, { maxBytes, reservation })), type: JSON_TYPE };
  });
}

/** The name in `/wallet/NAME`, or "" for `/`. Undefined for any other path. */
function walletOf(url: string): string | undefined {
  const [path] = url.split("?", 1);
  if (path === "/") return "";
  const [, encoded] = /^\/wallet\/([^/]*)\/?$/.exec(path ?? "") ?? [];
  try {
    return encoded === undefined ? undefined : decodeURIComponent(encoded);
  } catch {
    return undefined;
  }
}
