/** What a stopped API server leaves behind: nothing. */
import { once } from "node:events";
import { connect, createServer } from "node:net";
import { freePort } from "@coracle/testing";
import { expect, it } from "vitest";
import { startFixture } from "./fixture.ts";

it("stopping the API server closes connections without a TLS handshake, and frees both ports", async () => {
  const secondPort = await freePort();
  const { server, stop } = await startFixture({ secondPort, limits: { handshakeTimeoutMs: 600_000 } });
  expect(server.hasSecondPort).toBe(true);
  const ports = [server.port, secondPort];
  const silent = ports.map((port) => connect(port, "127.0.0.1").on("error", () => undefined));
  const ended = silent.map((socket) => once(socket, "close"));
  await Promise.all(silent.map((socket) => once(socket, "connect")));
  for (const socket of silent) socket.resume();
  await stop();
  await Promise.all(ended);
  for (const port of ports) {
    const next = createServer().listen(port, "127.0.0.1");
    await once(next, "listening");
    next.close();
  }
});
