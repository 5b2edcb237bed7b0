/** Proxies an HTTP request from an Ingress to its backend, and the response back. For upgrades, see upgrade.ts. */
import { type ClientRequest, type IncomingMessage, type ServerResponse, STATUS_CODES } from "node:http";
import { dial } from "./dial.ts";
import { endToEnd, requestHeaders } from "./headers.ts";
import { type ErrorStatus, errorPages, type IngressListener } from "./listener.ts";

export function forward(listener: IngressListener, request: IncomingMessage, response: ServerResponse): void {
  response.on("error", () => response.destroy());
  // Discard the rest of the body after an early response. Many clients read nothing until they have sent it all.
  response.once("finish", () => request.unpipe().resume());
  dial(listener, request, {
    headers: requestHeaders(request, listener),
    isUpgrade: false,
    connected: (upstream) => exchange(upstream, request, response),
    refused: (status) => refuse(response, status),
  });
}

function exchange(upstream: ClientRequest, request: IncomingMessage, response: ServerResponse): void {
  request.pipe(upstream);
  // If the client disconnects, cancel the request to the backend.
  const abandon = (): void => void upstream.destroy();
  response.once("close", abandon);
  upstream.once("response", (answer) => relay(answer, response));
  // An upgrade that nobody requested. Without this listener, Node.js would close the connection without an error.
  upstream.once("upgrade", (_answer, socket) => {
    socket.destroy();
    refuse(response, 502);
  });
  upstream.once("close", () => response.off("close", abandon));
}

function relay(answer: IncomingMessage, response: ServerResponse): void {
  if (!beginAnswer(answer, response)) {
    answer.destroy();
    refuse(response, 502);
    return;
  }
  answer.once("end", () => addTrailers(answer, response));
  answer.pipe(response);
  // If the response was cut off, break the connection, so that the client does not take it for complete.
  answer.once("close", () => answer.complete || response.destroy());
  answer.once("error", () => response.destroy());
}

/**
 * Returns false if Node.js refuses to send this response. It accepts some things when parsing that it does not allow
 * when sending, such as control characters in a status line.
 */
function beginAnswer(answer: IncomingMessage, response: ServerResponse): boolean {
  try {
    // Node.js chooses the transfer encoding itself. The backend's Content-Length is kept.
    response.writeHead(answer.statusCode ?? 502, answer.statusMessage, endToEnd(answer));
    return true;
  } catch {
    return false;
  }
}

function addTrailers({ rawTrailers }: IncomingMessage, response: ServerResponse): void {
  try {
    response.addTrailers(pairs(rawTrailers));
  } catch {
    response.destroy();
  }
}

const pairs = (raw: readonly string[]): [string, string][] =>
  raw.flatMap((name, index): [string, string][] => (index % 2 === 0 ? [[name, raw[index + 1] ?? ""]] : []));

/** If a response has already begun, it can only be cut off. */
function refuse(response: ServerResponse, status: ErrorStatus): void {
  if (response.headersSent) {
    response.destroy();
    return;
  }
  const headers = { "Content-Type": "text/plain", "Content-Length": Buffer.byteLength(errorPages[status]) };
  // Pass the reason phrase explicitly: a response that failed to begin may have left its own.
  response.writeHead(status, STATUS_CODES[status], headers);
  response.end(errorPages[status]);
}
