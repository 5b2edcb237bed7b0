/** The transport of the JSON-RPC client. It does not use `fetch`, which takes twice the CPU time for a small call. */
import http, { type ClientRequest, type IncomingMessage } from "node:http";
import https from "node:https";
import { pipeline, Readable } from "node:stream";
import { createGunzip } from "node:zlib";
import { JsonRpcError, messageOf } from "./errors.ts";

export interface HttpPost {
  readonly url: URL;
  readonly headers: Readonly<Record<string, string>>;
  readonly body: string | ReadableStream<Uint8Array>;
  readonly maxResponseBytes: number;
}

export interface HttpResponse {
  readonly status: number;
  readonly text: string;
}

const CONNECT_TIMEOUT_MS = 10_000;
const REDIRECTS = [301, 302, 303, 307, 308];
const HEADERS = { accept: "*/*", "accept-encoding": "gzip", "user-agent": "node" };

const pool = {
  keepAlive: true,
  // Probes that begin sooner would end a long call at a short outage of the network.
  keepAliveMsecs: 60_000,
  // For idle connections. Some servers close theirs after five seconds, without saying so.
  timeout: 4000,
  // Set by NODE_USE_ENV_PROXY.
  proxyEnv: Reflect.get(https.globalAgent.options, "proxyEnv"),
};
const [plainAgent, tlsAgent] = [new http.Agent(pool), new https.Agent(pool)];

/** Rejects at once if the signal aborts. `transportError` explains what it rejects with. */
export async function httpPost(
  { url, headers, body, maxResponseBytes }: HttpPost,
  signal: AbortSignal,
): Promise<HttpResponse> {
  const [client, agent] = url.protocol === "https:" ? [https, tlsAgent] : [http, plainAgent];
  const request = client.request(url, {
    method: "POST",
    headers: { ...HEADERS, ...headers },
    agent,
    timeout: CONNECT_TIMEOUT_MS,
  });
  try {
    return await new Promise((resolve, reject) => {
      signal.addEventListener("abort", () => reject(signal.reason));
      send(request, body)
        .then((response) => read(response, maxResponseBytes))
        .then(resolve, reject);
    });
  } finally {
    // This does nothing once the connection is back in the pool.
    request.destroy();
  }
}

/** Resolves with the head of the response, which may come before the whole request is sent. */
const send = (request: ClientRequest, body: HttpPost["body"]): Promise<IncomingMessage> =>
  new Promise((resolve, reject) => {
    const fail = (reason: string): void => reject(new JsonRpcError("unreachable", reason));
    request.on("response", resolve).on("error", reject);
    request.on(
      "timeout",
      () => request.socket?.connecting && fail(`no connection within ${CONNECT_TIMEOUT_MS / 1000} s`),
    );
    request.on("upgrade", (_, socket) => {
      socket.destroy();
      fail("unexpected upgrade");
    });
    // Together with a string, Node.js would write the headers as UTF-8 instead of Latin-1.
    if (typeof body === "string") request.end(Buffer.from(body));
    else pipeline(Readable.from(body, { objectMode: false }), request, (error) => error && reject(error));
  });

async function read(response: IncomingMessage, maxBytes: number): Promise<HttpResponse> {
  const { statusCode: status = 0, headers } = response;
  if (REDIRECTS.includes(status)) throw new JsonRpcError("unreachable", "unexpected redirect");
  const isCompressed = /^(x-)?gzip$/i.test(headers["content-encoding"] ?? "");
  const chunks: Uint8Array[] = [];
  let size = 0;
  for await (const chunk of isCompressed ? pipeline(response, createGunzip(), () => {}) : response) {
    size += chunk.length;
    if (size > maxBytes) throw new JsonRpcError("too-large", `an answer of more than ${maxBytes} bytes`, { status });
    chunks.push(chunk);
  }
  return { status, text: Buffer.concat(chunks).toString() };
}

export function transportError(cause: unknown): JsonRpcError {
  if (cause instanceof JsonRpcError) return cause;
  // The message of this error may contain the proxy's password.
  if ((cause as NodeJS.ErrnoException).code === "ERR_PROXY_TUNNEL")
    return new JsonRpcError("unreachable", "the proxy opened no tunnel");
  // If a host has several addresses and all fail, the error has no message of its own.
  return new JsonRpcError("unreachable", messageOf(cause instanceof AggregateError ? cause.errors[0] : cause), {
    cause,
  });
}
