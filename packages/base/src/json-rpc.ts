/** A JSON-RPC 2.0 client over HTTP. Every call is bounded in time and bytes. It never retries or follows a redirect. */

import { setMaxListeners } from "node:events";
import querystring from "node:querystring";
import { JsonRpcError } from "./errors.ts";
import { type HttpResponse, httpPost, transportError } from "./http-post.ts";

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

async function post(
  url: string | URL,
  body: string | ReadableStream<Uint8Array>,
  options: JsonRpcOptions,
  signal: AbortSignal | undefined,
): Promise<HttpResponse> {
  const { timeoutMs = 30_000, maxResponseBytes = 16 << 20 } = options;
  signal?.throwIfAborted();
  // Not `AbortSignal.any`: it holds its sources weakly, so a timeout can be collected before it fires.
  const request = new AbortController();
  const abort = (): void => request.abort();
  const timer = setTimeout(abort, timeoutMs).unref();
  // Many calls may share one signal, so turn off Node's warning about too many listeners.
  if (signal) setMaxListeners(0, signal);
  signal?.addEventListener("abort", abort);
  try {
    const { target, headers } = authorized(url, options);
    return await httpPost({ url: target, headers, body, maxResponseBytes }, request.signal);
  } catch (cause) {
    signal?.throwIfAborted();
    if (request.signal.aborted) throw new JsonRpcError("unreachable", `no answer within ${timeoutMs / 1000} s`);
    throw transportError(cause);
  } finally {
    clearTimeout(timer);
    signal?.removeEventListener("abort", abort);
  }
}

/** Moves credentials into a header, since Node.js refuses a password with a percent sign that escapes nothing. */
function authorized(url: string | URL, options: JsonRpcOptions): { target: URL; headers: Record<string, string> } {
  const target = new URL(url);
  const { username, password } = target;
  const credentials = options.credentials ?? (username && querystring.unescape(`${username}:${password}`));
  target.username = "";
  target.password = "";
  const login = credentials && { authorization: `Basic ${Buffer.from(credentials).toString("base64")}` };
  return { target, headers: { "content-type": "application/json", ...login, ...options.headers } };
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
