/** The last HTTP response on a socket: it either switches to another protocol or refuses to. */
import { STATUS_CODES } from "node:http";
import type { Duplex } from "node:stream";
import { ContainerNotRunningError } from "../kubelet/errors.ts";
import { StatusError } from "../machinery/errors.ts";

/** Accepts the upgrade. After this, `socket` carries the other protocol. */
export function switchProtocols(socket: Duplex, headers: Readonly<Record<string, string>>): void {
  const lines = Object.entries(headers).map(([name, value]) => `${name}: ${value}`);
  socket.write(["HTTP/1.1 101 Switching Protocols", ...lines, "", ""].join("\r\n"));
}

/** Refuses the upgrade with a Status that kubectl prints, and closes the connection. */
export function refuse(socket: Duplex, error: unknown): void {
  if (error instanceof ContainerNotRunningError) {
    sendResponse(socket, 500, "text/plain", error.message);
    return;
  }
  const refusal =
    error instanceof StatusError
      ? error
      : new StatusError("InternalError", `Internal error occurred: ${String(error)}`);
  sendResponse(socket, refusal.code, "application/json", JSON.stringify({ ...refusal.toStatus(), apiVersion: "v1" }));
}

function sendResponse(socket: Duplex, code: number, type: string, body: string): void {
  const head = [
    `HTTP/1.1 ${code} ${STATUS_CODES[code] ?? ""}`,
    `Content-Type: ${type}`,
    `Content-Length: ${Buffer.byteLength(body)}`,
    "Connection: close",
  ];
  socket.end([...head, "", body].join("\r\n"));
}
