/** The Ingress proxy between one client and one backend, when an exchange takes an unusual course. */
import { once } from "node:events";
import { createServer, type RequestListener, type Server } from "node:http";
import { type AddressInfo, connect } from "node:net";
import { text } from "node:stream/consumers";
import { until } from "@coracle/testing";
import { expect, it, onTestFinished } from "vitest";
import { forward } from "../../src/network/proxy/gateway/forward.ts";
import type { IngressListener } from "../../src/network/proxy/gateway/listener.ts";
import { upgrade } from "../../src/network/proxy/gateway/upgrade.ts";
import { Upstreams } from "../../src/network/proxy/gateway/upstreams.ts";

const HOST = "127.0.0.1";

async function listen(server: Server): Promise<number> {
  await once(server.listen(0, HOST), "listening");
  onTestFinished(() => server.close().closeAllConnections());
  return (server.address() as AddressInfo).port;
}

async function gatewayTo(serve: RequestListener) {
  const backend = createServer(serve);
  const upstreams = new Upstreams();
  onTestFinished(() => upstreams.stop());
  upstreams.update([{ id: "/", endpoints: [{ address: HOST, port: await listen(backend) }], draining: [] }]);
  const listener: IngressListener = { scheme: "http", port: 80, upstreams, route: ({ url }) => url };
  const gateway = createServer((request, response) => forward(listener, request, response));
  gateway.on("upgrade", (request, socket, head) => upgrade(listener, request, socket, head));
  const client = connect(await listen(gateway), HOST).on("error", () => {});
  onTestFinished(() => void client.destroy());
  const [accepted] = await once(gateway, "connection");
  return { backend, gateway, client, accepted, agent: upstreams.agent };
}

it("a body keeps its length even if the header Connection names Content-Length", async () => {
  const { client } = await gatewayTo(async (request, response) => response.end(`got ${await text(request)}`));
  client.write("DELETE / HTTP/1.1\r\nHost: a\r\nConnection: close, content-length\r\nContent-Length: 4\r\n\r\nbody");
  expect(await text(client)).toMatch(/got body$/);
});

it("a client that leaves while it waits for a connection to the backend does not occupy one", async () => {
  const { gateway, client, accepted, agent } = await gatewayTo(() => {});
  agent.maxSockets = 1;
  client.write("GET / HTTP/1.1\r\nHost: a\r\n\r\n");
  await once(gateway, "request");
  const waiting = connect(accepted.localPort, HOST);
  waiting.write("GET / HTTP/1.1\r\nHost: a\r\n\r\n");
  const [, response] = await once(gateway, "request");
  waiting.destroy();
  await once(response, "close");
  client.destroy();
  await until(() => Object.keys({ ...agent.sockets, ...agent.requests }).length === 0, "a free pool");
});

it.each<[string, RequestListener]>([
  ["breaks the connection", (request) => request.socket.destroy()],
  ["answers early", (_, response) => response.writeHead(413, { Connection: "close" }).end()],
  ["answers early and stays connected", (_, response) => response.writeHead(413).end()],
])("a client can finish its upload if the backend %s", async (_, serve) => {
  const { client } = await gatewayTo(serve);
  const rest = "x".repeat(1 << 20);
  client.write(`POST / HTTP/1.1\r\nHost: a\r\nContent-Length: ${rest.length + 1}\r\n\r\nx`);
  await once(client, "readable");
  client.write(`${rest}GET /none HTTP/1.1\r\nHost: a\r\nConnection: close\r\n\r\n`);
  expect(await text(client)).toContain("HTTP/1.1 503");
});

it.each([
  ["gateway", "/none"],
  ["backend", "/"],
])("an upgrade that the %s refuses is closed, although the client sent more", async (_, path) => {
  const { gateway, client, accepted } = await gatewayTo((_, response) => response.writeHead(400).end());
  client.write(`GET ${path} HTTP/1.1\r\nHost: a\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n\r\n`);
  await once(gateway, "upgrade");
  client.write("early");
  expect(await text(client)).toMatch(/^HTTP\/1.1 (400|503)/);
  await until(() => accepted.destroyed, "the gateway to close its socket");
});
