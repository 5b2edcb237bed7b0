/** Proxies HTTP upgrades, such as WebSocket, for an Ingress. Once the backend agrees, data is forwarded unchanged. */
import { type ClientRequest, type IncomingMessage, STATUS_CODES } from "node:http";
import type { Socket } from "node:net";
import type { Duplex } from "node:stream";
import type { Address } from "../../socket-address.ts";
import { closeSoon } from "../close-soon.ts";
import { responseHead } from "../response-head.ts";
import { reset, splice } from "../splice.ts";
import { dial } from "./dial.ts";
import { endToEnd, requestHeaders, upgradeHeaders } from "./headers.ts";
import { type ErrorStatus, errorPages, type IngressListener } from "./listener.ts";

/** The connection is closed if there was no data in either direction for this long. */
const IDLE_MS = 3_600_000;

export function upgrade(listener: IngressListener, request: IncomingMessage, duplex: Duplex, head: Buffer): void {
  const client = duplex as Socket;
  client.on("error", () => client.destroy());
  dial(listener, request, {
    headers: [...requestHeaders(request, listener), ...upgradeHeaders(request)],
    isUpgrade: true,
    connected: (upstream, endpoint, backend) =>
      awaitUpgradeResponse({ listener, upstream, endpoint, backend, client, head }),
    refused: (status) => refuse(client, status),
  });
}

interface Handshake {
  readonly listener: IngressListener;
  readonly upstream: ClientRequest;
  readonly endpoint: Address;
  readonly backend: string;
  readonly client: Socket;
  /** Data that the client sent immediately after its request. */
  readonly head: Buffer;
}

function awaitUpgradeResponse(handshake: Handshake): void {
  const { upstream, client } = handshake;
  const abandon = (): void => void upstream.destroy();
  client.once("close", abandon);
  upstream.once("upgrade", (answer, server, serverHead) => {
    client.off("close", abandon);
    startTunnel(handshake, answer, server, serverHead);
  });
  // The backend refuses the upgrade with an ordinary response. It is the last one on this connection.
  upstream.once("response", (answer) => {
    client.write(responseHead(answer, [...endToEnd(answer), "Connection", "close"]));
    answer.pipe(client).once("finish", () => closeSoon(client));
    answer.once("error", () => client.destroy());
  });
  upstream.end();
}

function startTunnel(
  { listener, backend, endpoint, client, head }: Handshake,
  answer: IncomingMessage,
  server: Socket,
  serverHead: Buffer,
): void {
  client.write(responseHead(answer, answer.rawHeaders));
  if (serverHead.length > 0) client.write(serverHead);
  if (head.length > 0) server.write(head);
  for (const socket of [client, server]) socket.setTimeout(IDLE_MS, () => socket.destroy());
  const unregister = listener.upstreams.onEndpointRemoved(backend, endpoint, () => {
    reset(client);
    reset(server);
  });
  server.once("close", unregister);
  splice(client, server);
}

function refuse(client: Socket, status: ErrorStatus): void {
  const body = errorPages[status];
  const head = `HTTP/1.1 ${status} ${STATUS_CODES[status]}\r\nContent-Type: text/plain\r\nContent-Length: ${body.length}`;
  client.end(`${head}\r\nConnection: close\r\n\r\n${body}`);
  closeSoon(client);
}
