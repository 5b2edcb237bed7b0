import { readFileSync } from "node:fs";
import { createServer } from "node:https";
import { makeCertificate, program, tempDir } from "@coracle/testing";
import { afterAll, beforeAll, expect, it, onTestFinished } from "vitest";
import { fixedCredentials } from "../src/config/credentials.ts";
import { createTransport } from "../src/transport.ts";

const dir = tempDir(beforeAll, afterAll);

function certificate(name, altNames = "IP:127.0.0.1") {
  const { certFile, keyFile } = makeCertificate(dir, name, { altNames });
  return { cert: readFileSync(certFile, "utf8"), key: readFileSync(keyFile, "utf8") };
}

it.skipIf(!program("openssl"))(
  "the client trusts a cluster's rotated CA without a restart, and no longer the old one",
  async () => {
    const [first, second] = [certificate("first"), certificate("second")];
    const server = createServer(first, (_request, response) => response.end("ok"));
    await new Promise((resolve) => server.listen(0, "127.0.0.1", resolve));
    let ca = first.cert;
    const connection = {
      server: `https://127.0.0.1:${server.address().port}`,
      namespace: "blue",
      tls: { ca: first.cert, currentCa: async () => ca },
      credentials: fixedCredentials("Bearer t"),
    };
    const transport = createTransport(connection, "test");
    const ask = async () => String(await transport.exchange({ method: "GET", path: "/version", timeoutMs: 5_000 }));
    try {
      expect(await ask()).toBe("ok");
      server.setSecureContext(second);
      server.closeAllConnections();
      await expect(ask()).rejects.toThrow("self-signed");
      ca = second.cert;
      expect(await ask()).toBe("ok");
      server.setSecureContext(first);
      server.closeAllConnections();
      await expect(ask()).rejects.toThrow("self-signed");
    } finally {
      transport.close();
      await new Promise((resolve) => {
        server.close(resolve);
        server.closeAllConnections();
      });
    }
  },
);

it.skipIf(!program("openssl"))("a tls-server-name that is an IP address is verified, but not sent", async () => {
  const pem = certificate("tunnel", "IP:10.0.0.1");
  const listener = createServer(pem, ({ socket }, response) => response.end(socket.servername || "no name"));
  await new Promise((resolve) => listener.listen(0, "127.0.0.1", resolve));
  onTestFinished(() => listener.close().closeAllConnections());
  const ask = async (serverName) => {
    const server = `https://127.0.0.1:${listener.address().port}`;
    const connection = { server, tls: { ca: pem.cert, serverName }, credentials: fixedCredentials("Bearer t") };
    const transport = createTransport(connection, "test");
    onTestFinished(() => transport.close());
    return String(await transport.exchange({ method: "GET", path: "/version", timeoutMs: 30_000 }));
  };
  expect(await ask("10.0.0.1")).toBe("no name");
  await expect(ask("10.0.0.2")).rejects.toThrow("does not match");
});
