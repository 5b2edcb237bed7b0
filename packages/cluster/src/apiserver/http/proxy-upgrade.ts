/** Proxies an HTTP Upgrade request, such as a WebSocket handshake, to another server. */
import type { ClientRequest, IncomingMessage, OutgoingHttpHeaders } from "node:http";
import type { Socket } from "node:net";
import type { Duplex } from "node:stream";
import { closeSoon } from "../../network/proxy/close-soon.ts";
import { responseHead } from "../../network/proxy/response-head.ts";
import { splice } from "../../network/proxy/splice.ts";

/** The headers of an upgrade. They only apply to one connection, but the other server must get them. */
export const upgradeHeaders = ({ headers }: IncomingMessage): OutgoingHttpHeaders => ({
  connection: "Upgrade",
  upgrade: headers.upgrade,
});

/** Sends `outgoing`, and joins the client's socket with the server's. Rejects if the server does not answer. */
export function proxyUpgrade(outgoing: ClientRequest, duplex: Duplex, head: Buffer): Promise<void> {
  const client = duplex as Socket;
  return new Promise((resolve, reject) => {
    outgoing.on("error", reject);
    if (client.destroyed) return void outgoing.destroy();
    outgoing.on("upgrade", (response: IncomingMessage, server: Socket, serverHead: Buffer) => {
      server.on("error", () => server.destroy());
      client.write(responseHead(response, response.rawHeaders));
      if (serverHead.length > 0) client.write(serverHead);
      if (head.length > 0) server.write(head);
      splice(client, server);
      resolve();
    });
    // The server refuses with an ordinary response. It is the last one on this connection.
    outgoing.on("response", (response: IncomingMessage) => {
      // In `rawHeaders`, names and values alternate.
      const endToEndHeaders = response.rawHeaders.filter(
        (_, index, all) => !isHopByHop(all[index - (index % 2)] ?? ""),
      );
      client.write(responseHead(response, [...endToEndHeaders, "Connection", "close"]));
      response.on("error", () => client.destroy());
      response.pipe(client);
      response.on("end", () => closeSoon(client));
      resolve();
    });
    client.once("close", () => outgoing.destroy());
    outgoing.end();
  });
}

const isHopByHop = (name: string): boolean => /^(?:connection|keep-alive|transfer-encoding|upgrade)$/i.test(name);
