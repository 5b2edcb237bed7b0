/** Writes the API server's HTTP responses. */
import type { IncomingMessage, ServerResponse } from "node:http";
import { promisify } from "node:util";
import { gzip } from "node:zlib";
import { messageOf } from "@coracle/base";
import { StatusError } from "../../machinery/errors.ts";
import { PathNotFoundError } from "./errors.ts";

const compress = promisify(gzip);
/** As in Kubernetes: for smaller bodies, compression costs more than it saves. */
const MIN_COMPRESSED_BYTES = 128 * 1024;
const JSON_MEDIA_TYPE = "application/json";
const CACHE_CONTROL = "no-cache, private";
const MAX_WARNINGS = 64;

export function sendBytes(
  response: ServerResponse,
  code: number,
  bytes: Buffer | string,
  type = JSON_MEDIA_TYPE,
): void {
  if (response.headersSent || response.destroyed) return;
  response.writeHead(code, {
    "Content-Type": type,
    "Cache-Control": CACHE_CONTROL,
    "Content-Length": typeof bytes === "string" ? Buffer.byteLength(bytes) : bytes.length,
  });
  response.end(bytes);
}

export const sendJson = (response: ServerResponse, code: number, value: unknown): void =>
  sendBytes(response, code, JSON.stringify(value));

export const sendText = (response: ServerResponse, code: number, text: string): void =>
  sendBytes(response, code, text, "text/plain; charset=utf-8");

/** Sends a body in several pieces. It is compressed if it is large and the client accepts gzip. */
export async function sendLarge(
  request: IncomingMessage,
  response: ServerResponse,
  pieces: readonly Buffer[],
): Promise<void> {
  const sizeBytes = pieces.reduce((sum, piece) => sum + piece.length, 0);
  const shouldCompress = sizeBytes >= MIN_COMPRESSED_BYTES && request.headers["accept-encoding"]?.includes("gzip");
  if (!shouldCompress) return sendPieces(response, pieces, sizeBytes);
  const compressed = await compress(Buffer.concat(pieces), { level: 1 });
  response.setHeader("Content-Encoding", "gzip");
  response.setHeader("Vary", "Accept-Encoding");
  sendBytes(response, 200, compressed);
}

/** Writes each piece separately, so that pieces which responses share are not copied. */
function sendPieces(response: ServerResponse, pieces: readonly Buffer[], sizeBytes: number): void {
  if (response.headersSent || response.destroyed) return;
  response.writeHead(200, {
    "Content-Type": JSON_MEDIA_TYPE,
    "Cache-Control": CACHE_CONTROL,
    "Content-Length": sizeBytes,
  });
  for (const piece of pieces) response.write(piece);
  response.end();
}

/** Sends a Status for any error. Anything but a StatusError is the server's fault, and becomes InternalError. */
export function sendError(request: IncomingMessage, response: ServerResponse, error: unknown): void {
  const status = asStatusError(error);
  const retryAfter = status.details?.retryAfterSeconds;
  if (retryAfter !== undefined && !response.headersSent) response.setHeader("Retry-After", String(retryAfter));
  // The rest of the request's body will not be read, so the connection can't be reused.
  if (!request.complete && !response.headersSent) response.setHeader("Connection", "close");
  if (status instanceof PathNotFoundError) sendText(response, status.code, status.message);
  else sendJson(response, status.code, status.toStatus());
}

export const asStatusError = (error: unknown): StatusError =>
  error instanceof StatusError
    ? error
    : new StatusError("InternalError", `Internal error occurred: ${messageOf(error)}`);

/** Adds Warning headers (RFC 7234, section 5.5), which kubectl prints. */
export function addWarnings(response: ServerResponse, warnings: readonly string[]): void {
  if (warnings.length === 0) return;
  const earlier = [response.getHeader("Warning") ?? []].flat().map(String);
  const quoted = warnings.map((text) => `299 - "${escapeQuoted(text)}"`);
  response.setHeader("Warning", [...earlier, ...quoted].slice(0, MAX_WARNINGS));
}

const escapeQuoted = (text: string): string =>
  Array.from(text, (c) => (c === '"' || c === "\\" ? `\\${c}` : c < " " || c > "~" ? " " : c)).join("");
