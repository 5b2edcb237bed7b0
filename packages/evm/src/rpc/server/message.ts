/** Parses JSON-RPC 2.0 requests within limits on size and depth, and formats the answers. */
import { codes, type errorBody, RpcError } from "../errors.ts";

/** How deep arrays and objects in a request may be nested. Ethereum's own methods need 8 levels. */
const MAX_DEPTH = 100;

/** Far more than any real batch has. `{},` takes three bytes as text, and twenty times that once parsed. */
const MAX_VALUES = 500_000;
const VALUE_BYTES = 64;

const QUOTE = 0x22;
const BACKSLASH = 0x5c;
const [comma, openBracket, closeBracket, openBrace, closeBrace] = Buffer.from(",[]{}");

/**
 * Estimates the memory that a request takes once it is parsed. Throws JSON-RPC's parse error if it has too many values,
 * or is nested so deeply that it would overflow the stack of any function that walks it.
 */
export function measureMessage(body: Uint8Array): number {
  // Each level takes two brackets, so short requests need no check.
  if (body.length <= 2 * MAX_DEPTH) return body.length;
  let [depth, values] = [0, 0];
  for (let i = 0; i < body.length; i++) {
    const byte = body[i];
    if (byte === QUOTE) i = closingQuote(body, i);
    else if (byte === comma) values++;
    else if (byte === openBracket || byte === openBrace) {
      values++;
      if (++depth > MAX_DEPTH) throw new RpcError(codes.parse, `parse error: nested more than ${MAX_DEPTH} deep`);
    } else if (byte === closeBracket || byte === closeBrace) depth--;
  }
  if (values > MAX_VALUES) throw new RpcError(codes.parse, `parse error: more than ${MAX_VALUES} values`);
  return body.length + values * VALUE_BYTES;
}

/** Returns the position of the quote that ends a string, or one beyond the body if there is none. */
function closingQuote(body: Uint8Array, opening: number): number {
  let at = opening + 1;
  while (at < body.length && body[at] !== QUOTE) at += body[at] === BACKSLASH ? 2 : 1;
  return at;
}

/** Parses a request that `measureMessage` has accepted. Throws JSON-RPC's parse error. */
export function parseMessage(body: Uint8Array): unknown {
  try {
    return JSON.parse(Buffer.from(body.buffer, body.byteOffset, body.byteLength).toString("utf8"));
  } catch (error) {
    throw new RpcError(codes.parse, `parse error: ${(error as Error).message}`);
  }
}

export type RequestId = string | number | null;

export interface Request {
  /** Undefined for a notification, which gets no answer. */
  readonly id: RequestId | undefined;
  readonly method: string;
  readonly params: unknown;
}

/** Returns undefined if the value is not a JSON-RPC 2.0 request. */
export function readRequest(value: unknown): Request | undefined {
  if (typeof value !== "object" || value === null) return undefined;
  const { jsonrpc, id, method, params } = value as Record<string, unknown>;
  const hasId = id === null || id === undefined || typeof id === "string" || typeof id === "number";
  if (jsonrpc !== "2.0" || typeof method !== "string" || method === "" || !hasId) return undefined;
  return { id: id as RequestId | undefined, method, params };
}

/** Formats an answer. `result` is already JSON text, because large answers are measured before they are sent. */
export const answerText = (id: RequestId, result: string): string =>
  `{"jsonrpc":"2.0","id":${JSON.stringify(id)},"result":${result}}`;

export const errorText = (id: RequestId, error: ReturnType<typeof errorBody>): string =>
  `{"jsonrpc":"2.0","id":${JSON.stringify(id)},"error":${JSON.stringify(error)}}`;
