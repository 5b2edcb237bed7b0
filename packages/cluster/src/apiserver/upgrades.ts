/**
 * Requests that switch from HTTP to WebSocket or SPDY: streams into pods, watches and logs, and whatever the proxies
 * pass on. They are authenticated and authorized like all others.
 */
import { type IncomingMessage, STATUS_CODES } from "node:http";
import type { Duplex } from "node:stream";
import { StatusError } from "../machinery/errors.ts";
import { closeSoon } from "../network/proxy/close-soon.ts";
import { authenticate } from "./auth/authenticate.ts";
import { authorize } from "./auth/authorize.ts";
import type { ApiContext, UpgradeCall } from "./context.ts";
import type { UpgradeHandler } from "./handler.ts";
import { noSuchRoute } from "./http/errors.ts";
import { parseRequest, type RequestInfo } from "./http/request-info.ts";
import { asStatusError } from "./http/respond.ts";
import { upgradeProxied } from "./pods/proxy.ts";
import { isPodStream, streamIntoPod } from "./pods/streams.ts";
import { route } from "./route.ts";

export function serveUpgrade(context: ApiContext, request: IncomingMessage, socket: Duplex, head: Buffer): void {
  socket.on("error", () => socket.destroy());
  const serve = async () => {
    const info = parseRequest(request.method ?? "GET", request.url ?? "/");
    const user = authenticate(request, info.path, context.tokens, context.rbac);
    authorize(context.rbac, user, info);
    await handlerOf(context, request, info)(context, { request, socket, head, info, user });
  };
  serve().catch((error: unknown) => {
    if (!(error instanceof StatusError)) context.report(error);
    refuse(socket, asStatusError(error));
  });
}

function handlerOf(context: ApiContext, { headers }: IncomingMessage, info: RequestInfo): UpgradeHandler {
  const { group, version, resource, subresource, verb } = info;
  if (isPodStream(info)) return streamIntoPod;
  if (group === "" && subresource === "proxy") return upgradeProxied;
  const remote = context.registry.find(group, version, resource) ? undefined : context.remoteApis.find(group, version);
  if (remote) return (_, call) => context.remoteApis.upgrade(call, remote);
  const isRead = verb === "watch" || (verb === "get" && subresource === "log");
  if (isRead && headers.upgrade?.toLowerCase() === "websocket") return answerOverWebSocket;
  throw noSuchRoute();
}

async function answerOverWebSocket(context: ApiContext, { info, user, ...upgrade }: UpgradeCall): Promise<void> {
  const { overWebSocket } = await import("./http/web-socket-response.ts");
  const response = overWebSocket(upgrade, info.verb === "watch");
  try {
    await route(context, { request: upgrade.request, response, info, user });
  } catch (error) {
    if (!response.headersSent) throw error;
    response.destroy();
  }
}

/** Sends the error over HTTP, since the protocol has not been switched yet. */
function refuse(socket: Duplex, error: StatusError): void {
  const body = JSON.stringify(error.toStatus());
  const head = [
    `HTTP/1.1 ${error.code} ${STATUS_CODES[error.code] ?? ""}`,
    "Content-Type: application/json",
    `Content-Length: ${Buffer.byteLength(body)}`,
    "Connection: close",
  ];
  socket.end(`${head.join("\r\n")}\r\n\r\n${body}`);
  closeSoon(socket);
}
