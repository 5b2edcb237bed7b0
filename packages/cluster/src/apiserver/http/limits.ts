/** Limits for client connections, and the responses to clients that exceed them. */
import type { ServerOptions } from "node:https";
import type { Duplex } from "node:stream";
import { closeSoon } from "../../network/proxy/close-soon.ts";

export interface ConnectionLimits {
  readonly handshakeTimeoutMs: number;
  /** From the first byte of a request to the end of its headers. */
  readonly headTimeoutMs: number;
  /** From the first byte to the end of the body. The response (a watch or a log) may take any time. */
  readonly requestTimeoutMs: number;
  /** How often the two timeouts above are checked. */
  readonly checkEveryMs: number;
  /** Longer than the 90 s for which Go's clients keep idle connections, so that the client closes them first. */
  readonly keepAliveTimeoutMs: number;
  readonly headBytes: number;
  /** When there are this many connections, new ones are closed at once. */
  readonly connections: number;
}

/**
 * The timeouts are those of kube-apiserver. The headers have room for a token and a long list of impersonated groups.
 */
export const defaultLimits: ConnectionLimits = {
  handshakeTimeoutMs: 10_000,
  headTimeoutMs: 32_000,
  requestTimeoutMs: 60_000,
  checkEveryMs: 5_000,
  keepAliveTimeoutMs: 120_000,
  headBytes: 64 * 1024,
  connections: 20_000,
};

export const serverOptions = (limits: ConnectionLimits): ServerOptions => ({
  handshakeTimeout: limits.handshakeTimeoutMs,
  headersTimeout: limits.headTimeoutMs,
  requestTimeout: limits.requestTimeoutMs,
  connectionsCheckingInterval: limits.checkEveryMs,
  keepAliveTimeout: limits.keepAliveTimeoutMs,
  maxHeaderSize: limits.headBytes,
});

const statusByErrorCode: Readonly<Record<string, string>> = {
  HPE_HEADER_OVERFLOW: "431 Request Header Fields Too Large",
  ERR_HTTP_REQUEST_TIMEOUT: "408 Request Timeout",
};

/**
 * Closes a connection that does not speak HTTP or is too slow. Sends the reason first, if the client may still read it.
 */
export function refuseConnection(error: NodeJS.ErrnoException, socket: Duplex): void {
  // The response was already sent, but the client continues to send.
  if (socket.writableEnded && error.code !== "ECONNRESET") return;
  if (error.code === "ECONNRESET" || !socket.writable) return void socket.destroy();
  const status = statusByErrorCode[error.code ?? ""] ?? "400 Bad Request";
  const text = `${status}\n`;
  const head = `HTTP/1.1 ${status}\r\nContent-Type: text/plain\r\nContent-Length: ${text.length}\r\nConnection: close\r\n\r\n`;
  socket.end(head + text);
  closeSoon(socket);
}
