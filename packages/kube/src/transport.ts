/** The HTTP layer of the Kubernetes client. */
import type { IncomingMessage } from "node:http";
import { Agent as HttpAgent, request as httpRequest, type RequestOptions } from "node:http";
import { Agent as HttpsAgent, request as httpsRequest } from "node:https";
import { isIP } from "node:net";
import { type ConnectionOptions, checkServerIdentity } from "node:tls";
import type { KubeConnection, TlsSettings } from "./config/types.ts";
import { type Deadline, deadline } from "./deadline.ts";
import { errorFromConnection, errorFromStatus, KubeError } from "./errors.ts";

export interface WireRequest {
  readonly method: string;
  readonly path: string;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: string | Uint8Array;
  readonly signal?: AbortSignal | undefined;
  readonly timeoutMs: number;
}

/** An answer that is still arriving. Its owner must read it to the end or destroy it. */
export interface StreamingResponse {
  readonly chunks: AsyncIterable<Uint8Array>;
  destroy(reason: KubeError): void;
}

/**
 * Sends requests over one pool of keep-alive connections. Every failure rejects with a `KubeError`, including any
 * status above 299.
 */
export interface Transport {
  /** Resolves with the whole body. */
  exchange(request: WireRequest): Promise<Buffer>;
  /** Resolves as soon as the server accepts the request. The deadline ends then, but the signal still counts. */
  open(request: WireRequest): Promise<StreamingResponse>;
  close(): void;
}

/** A page of large objects is many times smaller than this. Anything longer is refused instead of buffered. */
const MAX_BODY_BYTES = 64 * 1024 * 1024;
const MAX_CONNECTIONS = 64;

export function createTransport(connection: KubeConnection, userAgent: string): Transport {
  return new HttpTransport(connection, userAgent);
}

class HttpTransport implements Transport {
  readonly #connection: KubeConnection;
  readonly #base: URL;
  readonly #agent: HttpAgent;
  readonly #userAgent: string;

  constructor(connection: KubeConnection, userAgent: string) {
    this.#connection = connection;
    this.#base = parseServer(connection.server);
    this.#userAgent = userAgent;
    const pool = { keepAlive: true, maxSockets: MAX_CONNECTIONS, maxFreeSockets: 4 };
    this.#agent = connection.agent ?? (this.#base.protocol === "https:" ? new HttpsAgent(pool) : new HttpAgent(pool));
  }

  async exchange(request: WireRequest): Promise<Buffer> {
    const requestDeadline = this.#deadline(request);
    try {
      return await readAll(await this.#sendAndCheckStatus(request, requestDeadline));
    } catch (error) {
      throw toKubeError(request, requestDeadline, error);
    } finally {
      requestDeadline.clear();
    }
  }

  async open(request: WireRequest): Promise<StreamingResponse> {
    const requestDeadline = this.#deadline(request);
    try {
      const message = await this.#sendAndCheckStatus(request, requestDeadline);
      requestDeadline.clearTimer();
      return streamingResponse(message, request, requestDeadline);
    } catch (error) {
      requestDeadline.clear();
      throw toKubeError(request, requestDeadline, error);
    }
  }

  close(): void {
    this.#agent.destroy();
  }

  #deadline(request: WireRequest): Deadline {
    return deadline({ operation: describe(request), timeoutMs: request.timeoutMs, signal: request.signal });
  }

  async #sendAndCheckStatus(request: WireRequest, requestDeadline: Deadline): Promise<IncomingMessage> {
    const message = await this.#send(request, requestDeadline.signal);
    const status = message.statusCode ?? 0;
    if (status >= 200 && status < 300) return message;
    if (status === 401) this.#connection.credentials.refresh();
    const retryAfter = Number(message.headers["retry-after"]);
    const body = parseIfJson((await readAll(message)).toString());
    throw errorFromStatus(describe(request), body, status, Number.isFinite(retryAfter) ? retryAfter : undefined);
  }

  /** Sends a request. A GET is retried once on a new connection if the server had just closed the pooled one. */
  async #send(request: WireRequest, signal: AbortSignal): Promise<IncomingMessage> {
    const options = await this.#options(request);
    const first = await sendOnce(options, request.body, signal);
    if (first.message) return first.message;
    if (!first.wasStale || request.method !== "GET" || signal.aborted) throw first.error;
    const second = await sendOnce({ ...options, agent: this.#connection.agent ?? false }, request.body, signal);
    if (second.message) return second.message;
    throw second.error;
  }

  async #options(request: WireRequest): Promise<RequestOptions> {
    const { credentials, tls } = this.#connection;
    const authorization = await credentials.authorization();
    return {
      // Pass the TLS options with each request. Options of the agent would override them, and the agent keeps
      // connections with different options apart.
      ...tlsOptions({ ...tls, ...(tls.currentCa && { ca: await tls.currentCa() }) }),
      protocol: this.#base.protocol,
      host: this.#base.hostname.replace(/^\[|\]$/g, ""),
      port: this.#base.port,
      method: request.method,
      path: this.#base.pathname.replace(/\/$/, "") + request.path,
      agent: this.#agent,
      headers: {
        accept: "application/json",
        "user-agent": this.#userAgent,
        ...(authorization !== undefined && { authorization }),
        ...(request.body !== undefined && { "content-length": Buffer.byteLength(request.body) }),
        ...request.headers,
      },
    };
  }
}

interface SendResult {
  readonly message?: IncomingMessage;
  readonly error?: unknown;
  /** Whether it failed because the server had closed the reused keep-alive connection. */
  readonly wasStale: boolean;
}

/**
 * Aborts by hand. With Node's own `signal` option, aborting causes an uncaught error if the answer has arrived but is
 * not read yet.
 */
function sendOnce(
  options: RequestOptions,
  body: string | Uint8Array | undefined,
  signal: AbortSignal,
): Promise<SendResult> {
  return new Promise((resolve) => {
    const send = options.protocol === "https:" ? httpsRequest : httpRequest;
    let abort = () => void request.destroy(signal.reason);
    const onAbort = () => abort();
    const request = send(options, (message) => {
      // Whoever reads the body gets its errors. One that comes while nobody reads must not end the process.
      message.on("error", () => undefined);
      abort = () => void message.destroy(signal.reason);
      resolve({ message, wasStale: false });
    });
    request.on("error", (error: NodeJS.ErrnoException) =>
      resolve({ error, wasStale: request.reusedSocket && error.code === "ECONNRESET" }),
    );
    request.on("close", () => signal.removeEventListener("abort", onAbort));
    signal.addEventListener("abort", onAbort, { once: true });
    if (signal.aborted) abort();
    request.end(body);
  });
}

function streamingResponse(
  message: IncomingMessage,
  request: WireRequest,
  requestDeadline: Deadline,
): StreamingResponse {
  async function* chunks(): AsyncGenerator<Uint8Array> {
    try {
      yield* message;
    } catch (error) {
      throw toKubeError(request, requestDeadline, error);
    } finally {
      requestDeadline.clear();
      message.destroy();
    }
  }
  return { chunks: chunks(), destroy: (reason) => void message.destroy(reason) };
}

async function readAll(message: IncomingMessage): Promise<Buffer> {
  const parts: Buffer[] = [];
  let sizeBytes = 0;
  for await (const part of message as AsyncIterable<Buffer>) {
    sizeBytes += part.length;
    if (sizeBytes > MAX_BODY_BYTES)
      throw new KubeError("protocol", `the answer is longer than ${MAX_BODY_BYTES} bytes`);
    parts.push(part);
  }
  return parts.length === 1 && parts[0] ? parts[0] : Buffer.concat(parts);
}

/** Finds the real reason of a failure: an aborted request otherwise looks like a reset connection. */
function toKubeError(request: WireRequest, requestDeadline: Deadline, error: unknown): KubeError {
  if (requestDeadline.signal.aborted) return requestDeadline.signal.reason as KubeError;
  return errorFromConnection(describe(request), error);
}

const describe = ({ method, path }: WireRequest): string => `${method} ${path.split("?", 1)[0]}`;

function parseServer(server: string): URL {
  const url = URL.canParse(server) ? new URL(server) : undefined;
  if (url?.protocol === "https:" || url?.protocol === "http:") return url;
  throw new KubeError("config", `"${server}" is not the address of an API server; it looks like https://host:port`);
}

/** An IP address may not be sent as the server name (RFC 6066), and Node.js 26 throws. It is only verified. */
const expectName = (name: string): Pick<ConnectionOptions, "servername" | "checkServerIdentity"> =>
  isIP(name) === 0 ? { servername: name } : { checkServerIdentity: (_, peer) => checkServerIdentity(name, peer) };

const tlsOptions = ({ ca, cert, key, serverName, insecureSkipVerify }: TlsSettings) => ({
  ...(ca !== undefined && { ca }),
  ...(cert !== undefined && { cert }),
  ...(key !== undefined && { key }),
  ...(serverName !== undefined && expectName(serverName)),
  rejectUnauthorized: insecureSkipVerify !== true,
});

export function parseIfJson(text: string): unknown {
  try {
    return text === "" ? undefined : JSON.parse(text);
  } catch {
    return text;
  }
}
