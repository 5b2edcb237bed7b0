/**
 * A JSON-RPC 2.0 client over HTTP. Every call is bounded in time and bytes. It never retries or follows a redirect.
 * It does not use `fetch`, which takes much more CPU time for a small call.
 */

import { setMaxListeners } from "node:events";
import http, { type ClientRequest, type IncomingMessage } from "node:http";
import https from "node:https";
import querystring from "node:querystring";
import { pipeline, Readable } from "node:stream";
import { createGunzip } from "node:zlib";
import { JsonRpcError, messageOf } from "./errors.ts";

export { JsonRpcError, type JsonRpcErrorCode } from "./errors.ts";

export interface JsonRpcOptions {
  /** For a whole call, from connecting to the last byte of the response. Default: 30 s. */
  readonly timeoutMs?: number;
  /** After decompression. Default: 16 MiB. */
  readonly maxResponseBytes?: number;
  /** `user:password`, for basic authentication. Default: those in the URL. */
  readonly credentials?: string;
  readonly headers?: Readonly<Record<string, string>>;
  /** Passed to `JSON.parse`. */
  readonly reviver?: (key: string, value: unknown) => unknown;
}

export interface JsonRpcResponse<T = unknown> {
  /** The HTTP status. Some servers send errors with another one than 200. */
  readonly status: number;
  readonly result?: T;
  readonly error?: { readonly code: number; readonly message: string };
}

/** Both functions reject with the signal's reason if it is aborted, and otherwise with JsonRpcError. */
export interface JsonRpcClient {
  /** Resolves with the result, whose type is not checked. */
  call<T = unknown>(method: string, params?: unknown, signal?: AbortSignal): Promise<T>;
  /** Sends an encoded request, and resolves with any response that is JSON, even with an error. */
  send<T = unknown>(body: string | ReadableStream<Uint8Array>, signal?: AbortSignal): Promise<JsonRpcResponse<T>>;
}

const MAX_EXCERPT_LENGTH = 500;
const REDIRECTS = [301, 302, 303, 307, 308];
const HEADERS = { "content-type": "application/json", accept: "*/*", "accept-encoding": "gzip", "user-agent": "node" };

export const encodeRequest = (method: string, params: unknown = [], id = 1): string =>
  JSON.stringify({ jsonrpc: "2.0", id, method, params });

/** A client holds nothing open, so it needs no closing and is cheap to make for one call. */
export function jsonRpc(url: string | URL, options: JsonRpcOptions = {}): JsonRpcClient {
  const send = async <T>(body: string | ReadableStream<Uint8Array>, signal?: AbortSignal) =>
    decode<T>(await post(url, body, options, signal), options.reviver);
  return {
    send,
    async call<T>(method: string, params?: unknown, signal?: AbortSignal) {
      const { status, result, error } = await send<T>(encodeRequest(method, params), signal);
      if (error) throw new JsonRpcError("refused", error.message, { status, rpcCode: error.code });
      if (result === undefined) throw new JsonRpcError("invalid", `HTTP status ${status} without a result`, { status });
      return result;
    },
  };
}

interface HttpResponse {
  readonly status: number;
  readonly text: string;
}

async function post(
  url: string | URL,
  body: string | ReadableStream<Uint8Array>,
  options: JsonRpcOptions,
  signal: AbortSignal | undefined,
): Promise<HttpResponse> {
  const { timeoutMs = 30_000, maxResponseBytes = 16 << 20 } = options;
  signal?.throwIfAborted();
  let request: ClientRequest | undefined;
  let isAborted = false;
  const abort = (): void => {
    isAborted = true;
    request?.destroy();
  };
  const timer = setTimeout(abort, timeoutMs).unref();
  // Many calls may share one signal, so turn off Node's warning about too many listeners.
  if (signal) setMaxListeners(0, signal);
  signal?.addEventListener("abort", abort);
  try {
    request = open(url, options);
    const response = await read(await exchange(request, body), maxResponseBytes);
    // A body without a length ends with its connection, so an abort looks like its end.
    if (!isAborted) return response;
  } catch (cause) {
    if (!isAborted)
      throw cause instanceof JsonRpcError ? cause : new JsonRpcError("unreachable", reasonOf(cause), { cause });
  } finally {
    // The server may have answered before it had the whole request.
    if (!request?.writableFinished) request?.destroy();
    clearTimeout(timer);
    signal?.removeEventListener("abort", abort);
  }
  signal?.throwIfAborted();
  throw new JsonRpcError("unreachable", `no answer within ${timeoutMs / 1000} s`);
}

/** Moves credentials into a header, since Node.js refuses a password with a percent sign that escapes nothing. */
function open(url: string | URL, options: JsonRpcOptions): ClientRequest {
  const target = new URL(url);
  const { username, password } = target;
  const credentials = options.credentials ?? (username && querystring.unescape(`${username}:${password}`));
  target.username = "";
  target.password = "";
  const login = credentials && { authorization: `Basic ${Buffer.from(credentials).toString("base64")}` };
  const headers = { ...HEADERS, ...login, ...options.headers };
  return (target.protocol === "https:" ? https : http).request(target, { method: "POST", headers });
}

const exchange = (request: ClientRequest, body: string | ReadableStream<Uint8Array>): Promise<IncomingMessage> =>
  new Promise((resolve, reject) => {
    request.on("response", resolve).on("error", reject);
    // Status 101 causes neither of these events.
    request.on("upgrade", (_, socket) => {
      socket.destroy();
      reject(new JsonRpcError("unreachable", "unexpected upgrade"));
    });
    if (typeof body === "string") request.end(body);
    else pipeline(Readable.from(body, { objectMode: false }), request, (error) => error && reject(error));
  });

/** If a host has several addresses and all fail, the error has no message of its own. */
const reasonOf = (error: unknown): string => messageOf(error instanceof AggregateError ? error.errors[0] : error);

async function read(response: IncomingMessage, maxBytes: number): Promise<HttpResponse> {
  const { statusCode: status = 0, headers } = response;
  if (REDIRECTS.includes(status)) {
    response.destroy();
    throw new JsonRpcError("unreachable", "unexpected redirect");
  }
  const body = headers["content-encoding"] === "gzip" ? pipeline(response, createGunzip(), () => {}) : response;
  const chunks: Uint8Array[] = [];
  let size = 0;
  for await (const chunk of body) {
    size += chunk.length;
    if (size > maxBytes) throw new JsonRpcError("too-large", `an answer of more than ${maxBytes} bytes`, { status });
    chunks.push(chunk);
  }
  return { status, text: Buffer.concat(chunks).toString() };
}

function decode<T>({ status, text }: HttpResponse, reviver: JsonRpcOptions["reviver"]): JsonRpcResponse<T> {
  let parsed: { readonly result?: T; readonly error?: { readonly code?: unknown; readonly message?: unknown } } | null;
  try {
    parsed = JSON.parse(text, reviver);
  } catch {
    const body = text.slice(0, MAX_EXCERPT_LENGTH).trim();
    throw new JsonRpcError("invalid", `HTTP status ${status} without JSON`, { status, body });
  }
  const { result, error } = parsed ?? {};
  if (!error) return result === undefined ? { status } : { status, result };
  const message = [error.message, error].find((each) => typeof each === "string") ?? "an error without a text";
  return { status, error: { code: typeof error.code === "number" ? error.code : 0, message } };
}
