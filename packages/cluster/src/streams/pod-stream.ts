/**
 * `kubectl exec`, `attach` and `port-forward`. There are two transports (WebSocket, and SPDY/3.1 after an HTTP upgrade)
 * and two functions (running commands and forwarding ports). Each combination is a row below.
 */
import type { IncomingMessage } from "node:http";
import { type WebSocket, WebSocketServer } from "ws";
import type { PodStream } from "../apiserver/context.ts";
import { StatusError } from "../machinery/errors.ts";
import { StreamError } from "./errors.ts";
import { refuse, switchProtocols } from "./http.ts";
import { COMMAND_PROTOCOL, commandOverSpdy } from "./spdy/command.ts";
import { SpdyConnection } from "./spdy/connection.ts";
import { FORWARD_PROTOCOL, forwardOverConnection } from "./spdy/forward.ts";
import type { StreamContext } from "./types.ts";
import { commandOverWebSocket, commandProtocols } from "./websocket/command.ts";
import { CHANNEL_PROTOCOL, forwardOverChannels, forwardOverTunnel, TUNNEL_PROTOCOL } from "./websocket/forward.ts";

/** kubectl sends at most 32 KiB in one message, and libraries not much more. */
const MAX_MESSAGE_BYTES = 4 << 20;

interface Transport {
  /** Subprotocols in the order of preference. */
  readonly protocols: readonly string[];
  /** If this rejects before the upgrade, the client gets an HTTP response. After the upgrade, the socket is closed. */
  run(context: StreamContext, protocol: string): Promise<void>;
}

type Kind = "command" | "forward";

const webSocket: Readonly<Record<Kind, Transport>> = {
  command: {
    protocols: commandProtocols,
    run: (context, protocol) => commandOverWebSocket(context, () => openWebSocket(context, protocol)),
  },
  forward: {
    protocols: [TUNNEL_PROTOCOL, CHANNEL_PROTOCOL],
    run: async (context, protocol) =>
      protocol === TUNNEL_PROTOCOL
        ? forwardOverTunnel(context, await openWebSocket(context, protocol))
        : forwardOverChannels(context, () => openWebSocket(context, protocol)),
  },
};

const spdy: Readonly<Record<Kind, Transport>> = {
  command: {
    protocols: [COMMAND_PROTOCOL],
    run: (context, protocol) => commandOverSpdy(context, () => openSpdy(context, protocol)),
  },
  forward: {
    protocols: [FORWARD_PROTOCOL],
    run: (context, protocol) => forwardOverConnection(context, openSpdy(context, protocol)),
  },
};

/** Handles one upgrade request until it ends. Never throws. Owns the socket. */
export function handlePodStream(stream: PodStream): void {
  const { request, socket, head } = stream;
  const gone = new AbortController();
  socket.on("error", () => socket.destroy());
  socket.once("close", () => gone.abort());
  if (head.length > 0 && !isWebSocket(request)) socket.unshift(head);
  let isUpgraded = false;
  const onUpgrade = (): void => {
    isUpgraded = true;
  };
  serve({ ...stream, signal: gone.signal, onUpgrade }).catch((error: unknown) => {
    if (isUpgraded) socket.destroy();
    else refuse(socket, error);
  });
}

async function serve(context: StreamContext): Promise<void> {
  const { request, subresource } = context;
  const isWs = isWebSocket(request);
  if (!isWs && request.headers.upgrade?.toUpperCase() !== "SPDY/3.1")
    throw new StatusError("BadRequest", "Upgrade request required");
  const transport = (isWs ? webSocket : spdy)[subresource === "portforward" ? "forward" : "command"];
  const offered = offeredProtocols(request, isWs ? "sec-websocket-protocol" : "x-stream-protocol-version");
  const protocol = transport.protocols.find((name) => offered.includes(name));
  if (!protocol)
    throw new StatusError(
      "Forbidden",
      `unable to negotiate protocol: client supports [${offered.join(" ")}], server accepts [${transport.protocols.join(" ")}]`,
    );
  // Libraries, which use channels, listen first and then open a tunnel for each connection.
  if (protocol === TUNNEL_PROTOCOL || protocol === FORWARD_PROTOCOL) await context.freeLocalPorts?.();
  if (!context.signal.aborted) await transport.run(context, protocol);
}

const isWebSocket = (request: IncomingMessage): boolean => request.headers.upgrade?.toLowerCase() === "websocket";

const offeredProtocols = ({ headers }: IncomingMessage, name: string): string[] =>
  [headers[name] ?? []]
    .flat()
    .flatMap((line) => line.split(","))
    .map((word) => word.trim());

/** Rejects if the client disconnects. Also rejects if its handshake is invalid; the response has been sent then. */
function openWebSocket({ request, socket, head, onUpgrade }: StreamContext, protocol: string): Promise<WebSocket> {
  const server = new WebSocketServer({
    noServer: true,
    maxPayload: MAX_MESSAGE_BYTES,
    perMessageDeflate: false,
    handleProtocols: () => protocol,
  });
  onUpgrade();
  return new Promise((resolve, reject) => {
    socket.once("close", () => reject(new StreamError("Reset", "the client left during the handshake")));
    server.handleUpgrade(request, socket, head, (client) => {
      // An error closes the connection. Nobody else needs to know about it.
      client.on("error", () => client.terminate());
      resolve(client);
    });
  });
}

function openSpdy({ socket, onUpgrade }: StreamContext, protocol: string): SpdyConnection {
  onUpgrade();
  switchProtocols(socket, { Connection: "Upgrade", Upgrade: "SPDY/3.1", "X-Stream-Protocol-Version": protocol });
  return new SpdyConnection(socket, "server");
}
