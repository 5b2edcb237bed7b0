/** Sends an Ingress request to one endpoint after the other, until one accepts it. */
import { type ClientRequest, type IncomingMessage, request as startRequest } from "node:http";
import { systemCode } from "../../errors.ts";
import type { Address } from "../../socket-address.ts";
import { addressKey } from "../messages.ts";
import type { ErrorStatus, IngressListener } from "./listener.ts";

const MAX_ATTEMPTS = 3;
const CONNECT_TIMEOUT_MS = 5_000;
/**
 * The maximum time without any data from the backend.
 * @limit the embedded cluster: how long an Ingress waits for data from a backend | the request fails with status 504
 */
const READ_TIMEOUT_MS = 60_000;

/** Requests that can safely be sent again if a reused connection turns out to be closed. */
const idempotentMethods = new Set(["GET", "HEAD", "OPTIONS"]);

export interface DialOptions {
  readonly headers: string[];
  /** An upgrade needs its own connection, which can't be reused. */
  readonly isUpgrade: boolean;
  /** Called when the request is being sent. Its body can follow. */
  connected(upstream: ClientRequest, endpoint: Address, backend: string): void;
  /** Called if no endpoint accepted the request. Not called once a response has begun. */
  refused(status: ErrorStatus): void;
}

/**
 * If an endpoint refuses the connection, for example because its process just ended, another one is tried. The client
 * does not notice.
 */
export function dial(listener: IngressListener, request: IncomingMessage, options: DialOptions): void {
  const backend = listener.route(request);
  if (backend === undefined) options.refused(404);
  else attempt({ listener, request, options, backend, tried: new Set(), isRepeat: false });
}

interface Attempt {
  readonly listener: IngressListener;
  readonly request: IncomingMessage;
  readonly options: DialOptions;
  readonly backend: string;
  readonly tried: ReadonlySet<string>;
  /** Whether the request was already repeated because a keep-alive connection had been closed. */
  readonly isRepeat: boolean;
}

function attempt(state: Attempt): void {
  const { listener, request, options, backend, tried } = state;
  const endpoint = listener.upstreams.choose(backend, request.socket.remoteAddress ?? "", tried);
  if (!endpoint || tried.size >= MAX_ATTEMPTS) {
    options.refused(tried.size > 0 ? 502 : 503);
    return;
  }
  const upstream = openRequest(state, endpoint);
  if (!upstream) {
    options.refused(502);
    return;
  }
  let isTimedOut = false;
  upstream.once("timeout", () => {
    isTimedOut = true;
    upstream.destroy();
  });
  upstream.once("error", (error) => {
    if (request.socket.destroyed) return;
    const next = isTimedOut ? undefined : nextAttempt(state, upstream, endpoint, error);
    if (next) attempt(next);
    else options.refused(isTimedOut ? 504 : 502);
  });
  upstream.once("socket", (socket) => {
    const start = (): void => {
      // The client left while it waited. Its request would never end, and occupy the connection until the timeout.
      if (request.socket.destroyed) return void upstream.destroy();
      upstream.setTimeout(READ_TIMEOUT_MS);
      options.connected(upstream, endpoint, backend);
    };
    if (socket.connecting) socket.once("connect", start);
    else start();
  });
}

/**
 * Undefined if Node.js refuses to send the request. It accepts some things when parsing that it does not allow when
 * sending, such as certain bytes in a path.
 */
function openRequest({ listener, request, options }: Attempt, { address, port }: Address): ClientRequest | undefined {
  try {
    return startRequest({
      host: address,
      port,
      method: request.method ?? "GET",
      path: request.url ?? "/",
      headers: options.headers,
      agent: options.isUpgrade ? false : listener.upstreams.agent,
      timeout: CONNECT_TIMEOUT_MS,
    });
  } catch {
    return undefined;
  }
}

/** Only tries again if the backend has certainly not processed the request, or if processing it twice is harmless. */
function nextAttempt(state: Attempt, upstream: ClientRequest, endpoint: Address, error: Error): Attempt | undefined {
  if (systemCode(error) === "ECONNREFUSED") return { ...state, tried: new Set([...state.tried, addressKey(endpoint)]) };
  const isBodiless =
    !state.request.headers["transfer-encoding"] && !Number(state.request.headers["content-length"] ?? 0);
  const isStale =
    upstream.reusedSocket && !state.isRepeat && idempotentMethods.has(state.request.method ?? "") && isBodiless;
  return isStale ? { ...state, isRepeat: true } : undefined;
}
