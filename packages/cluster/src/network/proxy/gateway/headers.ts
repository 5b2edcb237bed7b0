/** Changes the headers of forwarded requests and responses. Pure. */
import { randomUUID } from "node:crypto";
import type { IncomingMessage } from "node:http";

/** Headers that only apply to one connection (RFC 9110 7.6.1), and `Expect`, which the gateway itself handles. */
const hopByHop = ["connection", "keep-alive", "proxy-connection", "te", "transfer-encoding", "upgrade", "expect"];

/** Backends rely on these headers, so values from clients are removed. */
const forwarded = [
  "x-forwarded-for",
  "x-forwarded-host",
  "x-forwarded-port",
  "x-forwarded-proto",
  "x-real-ip",
  "forwarded",
];

/** `rawHeaders` without those that only apply to this connection, and without those in `also`. */
export function endToEnd({ rawHeaders, headers }: IncomingMessage, also: readonly string[] = []): string[] {
  const named = (headers.connection ?? "").split(",").map((name) => name.trim().toLowerCase());
  // Without its length, the body of a GET or DELETE would be taken for the next request on a shared connection.
  const dropped = new Set([...hopByHop, ...named.filter((name) => name !== "content-length"), ...also]);
  return rawHeaders.flatMap((name, index) =>
    index % 2 === 0 && !dropped.has(name.toLowerCase()) ? [name, rawHeaders[index + 1] ?? ""] : [],
  );
}

export interface ListenerAddress {
  readonly scheme: string;
  readonly port: number;
}

/** The headers for the backend: those of the client, including Host, and the origin of the request. */
export function requestHeaders(request: IncomingMessage, { scheme, port }: ListenerAddress): string[] {
  const { headers, socket } = request;
  const client = socket.remoteAddress ?? "";
  return [
    ...endToEnd(request, forwarded),
    ...(headers["transfer-encoding"] ? ["Transfer-Encoding", "chunked"] : []),
    ...(headers["x-request-id"] ? [] : ["X-Request-ID", randomUUID()]),
    ...["X-Real-IP", client, "X-Forwarded-For", client, "X-Forwarded-Host", headers.host ?? ""],
    ...["X-Forwarded-Port", String(port), "X-Forwarded-Proto", scheme],
  ];
}

/** The headers of an upgrade. They only apply to one connection, but the backend must receive them. */
export const upgradeHeaders = ({ headers }: IncomingMessage): string[] => [
  ...["Connection", "Upgrade", "Upgrade", headers.upgrade ?? ""],
];
