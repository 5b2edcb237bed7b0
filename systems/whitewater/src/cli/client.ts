/** The client side of the HTTP interface. Tries each endpoint in turn until one can be reached. */

import { request as httpRequest, type IncomingMessage } from "node:http";
import { request as httpsRequest } from "node:https";
import type { ConnectionOptions } from "node:tls";
import { readTextSync } from "@coracle/base/text";
import { messageOf, systemCode, WhitewaterError } from "../errors.ts";
import type { ProvenRequest } from "../http/request-proof.ts";
import { type HttpResponse, responseError } from "./http-response.ts";
import type { Session } from "./session.ts";

export interface Target {
  /** `http://host:port`, `https://host:port` or `host:port`. */
  readonly endpoints: readonly string[];
  readonly timeoutMs: number;
  /** For `--cacert`: a file with the CA of the servers' certificates. Host names are verified. */
  readonly caFile?: string | undefined;
  /** Overrides `caFile` with the members' own CA, as PEM. Host names are not verified, because pods move. */
  readonly ca?: string | Buffer | undefined;
  /** The user that signs in; default: none. */
  readonly session?: Session | undefined;
  /** A file with the members' secret, which allows backups and restores without a user. It may appear later. */
  readonly secretFile?: string | undefined;
  readonly signal?: AbortSignal | undefined;
}

export interface HttpRequest {
  readonly method?: string;
  readonly path: string;
  readonly body?: Uint8Array | string;
  /** Whether the request may be sent twice without another effect. Default: only GET. */
  readonly isRepeatable?: boolean;
}

export type { HttpResponse };

/** Whether the request is idempotent, and so may be retried at another endpoint after a timeout. */
const isIdempotent = ({ method = "GET", isRepeatable = method === "GET" }: HttpRequest): boolean => isRepeatable;

/** Rejects with `unreachable` if no endpoint is reached, with `timeout` if none answers, or with a server's code. */
export async function sendRequest(target: Target, request: HttpRequest): Promise<HttpResponse> {
  let failure: unknown;
  for (const endpoint of target.endpoints) {
    try {
      const response = await sendTo(target, endpoint, request);
      if (response.status < 300) return response;
      const refusal = responseError(response);
      // A pod that is not a member yet refuses with this code. Another one may be a member.
      if (refusal.code !== "not-formed") throw refusal;
      failure = refusal;
    } catch (error) {
      failure = error;
      const mayRepeat =
        systemCode(error) === "unreachable" || (isIdempotent(request) && systemCode(error) === "timeout");
      if (!mayRepeat && systemCode(error) !== "not-formed") throw error;
    }
  }
  throw failure ?? new WhitewaterError("usage", "No endpoint was given.");
}

/** Resolves with the answer, parsed as JSON. */
export async function requestJson<T>(target: Target, request: HttpRequest): Promise<T> {
  return JSON.parse((await sendRequest(target, request)).body.toString()) as T;
}

const sendTo = async (target: Target, endpoint: string, request: HttpRequest): Promise<HttpResponse> =>
  readResponse(endpoint, await open(target, endpoint, request));

/** Reads the whole answer. */
export async function readResponse(endpoint: string, response: IncomingMessage): Promise<HttpResponse> {
  const chunks: Buffer[] = [];
  try {
    for await (const chunk of response) chunks.push(chunk as Buffer);
  } catch (cause) {
    throw new WhitewaterError("timeout", `${endpoint} broke its answer off: ${messageOf(cause)}`, { cause });
  }
  return { status: response.statusCode ?? 0, headers: response.headers, body: Buffer.concat(chunks) };
}

/** Sends a request, signing in if necessary, and resolves with the unread response, so that it can be streamed. */
export async function open(target: Target, endpoint: string, request: HttpRequest): Promise<IncomingMessage> {
  const { session } = target;
  if (session === undefined) return send(target, endpoint, request);
  // The members' secret may be enough, and unlike signing in, it needs no quorum.
  if (target.secretFile !== undefined && !session.hasToken) {
    const response = await send(target, endpoint, request);
    if (response.statusCode !== 401) return response;
    response.resume();
  }
  const signIn = async (body: string): Promise<HttpResponse> => {
    try {
      return await readResponse(
        endpoint,
        await send(target, endpoint, { method: "POST", path: "/v1/authenticate", body }),
      );
    } catch (cause) {
      // The real request was not sent yet, so it may still go to another endpoint.
      throw new WhitewaterError("unreachable", messageOf(cause), { cause });
    }
  };
  const token = await session.token(signIn);
  const response = await send(target, endpoint, request, token);
  if (response.statusCode !== 401) return response;
  // A token expires when it is not used for a while or when its member restarts. The request was not carried out, so
  // sign in again and repeat it.
  response.resume();
  session.renew(token);
  return send(target, endpoint, request, await session.token(signIn));
}

async function send(
  target: Target,
  endpoint: string,
  { method = "GET", path, body }: HttpRequest,
  token?: string,
): Promise<IncomingMessage> {
  const proof = await proofOf(target, { method, path, body });
  const tls = tlsOf(target);
  const url = urlOf(endpoint, tls !== undefined);
  const startRequest = url.protocol === "https:" ? httpsRequest : httpRequest;
  return new Promise((resolve, reject) => {
    let isSent = false;
    const headers = {
      ...proof,
      ...(body !== undefined && { "content-length": Buffer.byteLength(body) }),
      ...(token !== undefined && { authorization: `Bearer ${token}` }),
    };
    // The path is no part of the URL, whose parser would drop the keys "." and "..".
    const options = { method, path, timeout: target.timeoutMs, headers, signal: target.signal };
    const request = startRequest(url, { ...options, ...tls }, resolve);
    request.on("socket", (socket) => {
      if (!socket.connecting) isSent = true;
      else
        socket.once("connect", () => {
          isSent = true;
        });
    });
    request.on("timeout", () => request.destroy(new WhitewaterError("timeout", `no answer in ${target.timeoutMs} ms`)));
    request.on("error", (cause) => {
      const code = isSent ? "timeout" : "unreachable";
      reject(
        new WhitewaterError(
          code,
          `${endpoint} ${isSent ? "did not answer" : "can't be reached"}: ${messageOf(cause)}`,
          { cause },
        ),
      );
    });
    request.end(body);
  });
}

async function proofOf({ secretFile }: Target, request: ProvenRequest): Promise<Record<string, string>> {
  if (secretFile === undefined) return {};
  const { proofHeader, secretsIn } = await import("../http/request-proof.ts");
  return proofHeader(secretsIn(secretFile), request, Date.now());
}

function tlsOf({ ca, caFile }: Target): ConnectionOptions | undefined {
  if (ca !== undefined) return { ca, checkServerIdentity: () => undefined };
  return caFile === undefined ? undefined : { ca: readCa(caFile) };
}

function urlOf(endpoint: string, isTls: boolean): URL {
  try {
    return new URL(/^https?:\/\//.test(endpoint) ? endpoint : `${isTls ? "https" : "http"}://${endpoint}`);
  } catch {
    throw new WhitewaterError("usage", `"${endpoint}" is not an endpoint: host:port or a URL.`);
  }
}

export function readCa(file: string): string {
  try {
    return readTextSync(file);
  } catch (cause) {
    throw new WhitewaterError("config", `The CA file can't be read: ${messageOf(cause)}`, { cause });
  }
}

/** For `catch`: a member of an earlier version lacks a route, or has it only for another method. */
export function ifEarlierVersion(error: unknown): undefined {
  if (systemCode(error) === "bad-request" || systemCode(error) === "not-found") return undefined;
  throw error;
}
