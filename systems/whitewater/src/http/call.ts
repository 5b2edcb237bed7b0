/** An HTTP request as a route sees it, and the reading of its body. */
import type { IncomingMessage } from "node:http";
import { WhitewaterError } from "../errors.ts";

export interface RouteRequest {
  readonly method: string;
  /** Path and query, exactly as requested. */
  readonly path: string;
  /** The part of the path that the route's `*` matches, still percent-encoded. */
  readonly rest: string;
  readonly query: URLSearchParams;
  readonly headers: IncomingMessage["headers"];
  /** The client's address. */
  readonly address: string;
  /** The same for all members, so it also holds for redirects. */
  readonly scheme: "http" | "https";
  /** Whether the client has a certificate of the cluster's CA; always true without TLS. */
  readonly isPeer: boolean;
  /** Aborts if the client disconnects or the request's time is over. */
  readonly signal: AbortSignal;
  /** Reads the whole body. `maxBytes` defaults to the limit for all requests. Rejects with `too-large`. */
  body(maxBytes?: number): Promise<Buffer>;
}

export const badRequest = (message: string): WhitewaterError => new WhitewaterError("bad-request", message);

export async function readBody(request: IncomingMessage, maxBytes: number): Promise<Buffer> {
  const tooLarge = (): never => {
    throw new WhitewaterError("too-large", `The request's body is longer than ${maxBytes} bytes. Nothing was done.`);
  };
  if (Number(request.headers["content-length"] ?? 0) > maxBytes) tooLarge();
  const chunks: Buffer[] = [];
  let bytes = 0;
  for await (const chunk of request) {
    bytes += (chunk as Buffer).length;
    if (bytes > maxBytes) tooLarge();
    chunks.push(chunk as Buffer);
  }
  return Buffer.concat(chunks);
}

/** Limit for JSON bodies: several times the largest membership request, and small enough to parse quickly. */
export const JSON_BYTES = 16_384;

export async function jsonBody(call: RouteRequest): Promise<Readonly<Record<string, unknown>>> {
  const text = (await call.body(JSON_BYTES)).toString();
  if (text.trim() === "") return {};
  try {
    const value: unknown = JSON.parse(text);
    if (typeof value === "object" && value !== null && !Array.isArray(value)) return value as Record<string, unknown>;
  } catch {
    // Not JSON: refused below.
  }
  throw badRequest("The body must be a JSON object.");
}

/** Returns true for `?name` and `?name=true`; false otherwise. */
export function flag(query: URLSearchParams, name: string): boolean {
  const text = query.get(name);
  if (text === null || text === "false") return false;
  if (text === "" || text === "true") return true;
  throw badRequest(`?${name} is true or false, not "${text}".`);
}

/** Returns a whole number, at least 0; undefined if it is not given. */
export function wholeNumber(query: URLSearchParams, name: string): number | undefined {
  const text = query.get(name);
  if (text === null) return undefined;
  const value = Number(text);
  if (!/^\d+$/.test(text) || !Number.isSafeInteger(value))
    throw badRequest(`?${name} is a whole number, not "${text}".`);
  return value;
}

/**
 * Refuses unknown parameters: a misspelt `?prefx` must not delete a single key, and `?if-revison` must not write
 * without a condition.
 */
export function refuseUnknownParameters(query: URLSearchParams, known: readonly string[]): void {
  const unknown = [...query.keys()].find((name) => !known.includes(name));
  if (unknown !== undefined) throw badRequest(`There is no ?${unknown} here. Known: ${known.join(", ")}.`);
}

/** Decodes a key from the path, with one character per byte, because keys need not be text. */
export function keyInPath(rest: string, isBase64: boolean): string {
  const latin1 = percentDecoded(rest);
  if (/%(?![0-9a-f]{2})/i.test(rest)) throw badRequest("The key in the path is not percent-encoded as it should be.");
  return isBase64 ? decodeBase64(latin1, "The key in the path").toString("latin1") : latin1;
}

/** The same for a key in the query. `query` won't do: it has replaced the bytes that are not UTF-8. */
export function keyInQuery({ path }: RouteRequest, name: string): string {
  const { search } = new URL(path, "http://localhost");
  const escaped = [...new URLSearchParams(search.replaceAll("%", "%25"))];
  return percentDecoded(escaped.find(([each]) => percentDecoded(each) === name)?.[1] ?? "");
}

const percentDecoded = (text: string): string =>
  text.replace(/%([0-9a-f]{2})/gi, (_, hex: string) => String.fromCharCode(Number.parseInt(hex, 16)));

/** Throws `bad-request` for characters that Node.js would skip, except for the line breaks that `base64` writes. */
export function decodeBase64(text: string, subject: string): Buffer {
  if (!/^[\w+/-]*={0,2}$/.test(text.replace(/[\r\n]+/g, ""))) throw badRequest(`${subject} is not base64.`);
  return Buffer.from(text, "base64");
}
