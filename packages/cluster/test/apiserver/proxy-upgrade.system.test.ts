/** Requests that switch protocols, passed on to another server. */
import { once } from "node:events";
import { createServer, request, type Server } from "node:http";
import { connect, createServer as createNetServer, type Server as NetServer } from "node:net";
import { afterEach, beforeEach, expect, it } from "vitest";
import { proxyUpgrade } from "../../src/apiserver/http/proxy-upgrade.ts";

let target: Server;
let front: NetServer;
let answer = "";
beforeEach(async () => {
  target = createServer().listen(0, "127.0.0.1");
  target.on("upgrade", (_, socket) => socket.on("error", () => undefined).write(answer, "latin1"));
  front = createNetServer({ allowHalfOpen: true }).listen(0, "127.0.0.1");
  await Promise.all([once(target, "listening"), once(front, "listening")]);
});
afterEach(() => {
  target.close();
  target.closeAllConnections();
  front.close();
});

/** The two ends of a connection. */
async function pair() {
  const client = connect({ port: front.address().port, host: "127.0.0.1", allowHalfOpen: true });
  const [[server]] = await Promise.all([once(front, "connection"), once(client, "connect")]);
  for (const socket of [client, server]) socket.on("error", () => undefined);
  return { client, server };
}
const ask = () =>
  request({
    port: target.address().port,
    host: "127.0.0.1",
    headers: { connection: "Upgrade", upgrade: "x" },
    agent: false,
  });

it("a proxied protocol upgrade preserves non-ASCII bytes in response headers", async () => {
  answer = "HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: x\r\nX-Name: \xc3\xa9\r\n\r\n";
  const { client, server } = await pair();
  await proxyUpgrade(ask(), server, Buffer.alloc(0));
  const [head] = await once(client, "data");
  expect(head.toString("utf8")).toContain("X-Name: é\r\n");
  client.destroy();
});

it("a proxied protocol upgrade is aborted if the client has already disconnected", async () => {
  const { server } = await pair();
  server.destroy();
  await once(server, "close");
  await expect(proxyUpgrade(ask(), server, Buffer.alloc(0))).rejects.toThrow("socket hang up");
});

it("a refused protocol upgrade closes the connection, even if the client keeps it open", async () => {
  answer = "HTTP/1.1 403 Forbidden\r\nContent-Length: 2\r\n\r\nno";
  const { client, server } = await pair();
  const closed = once(server, "close");
  await proxyUpgrade(ask(), server, Buffer.alloc(0));
  expect(String((await once(client, "data"))[0])).toMatch(/^HTTP\/1.1 403 Forbidden/);
  await closed;
  client.destroy();
});
