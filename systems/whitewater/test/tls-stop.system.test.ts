import { once } from "node:events";
import { readFileSync } from "node:fs";
import { connect } from "node:net";
import { connect as connectTls } from "node:tls";
import { makeCertificate, program, tempDir } from "@coracle/testing";
import { afterAll, beforeAll, expect, it, onTestFinished } from "vitest";
import { serveHttp } from "../src/http/server.ts";
import { startServer } from "./etcd/testing.ts";

const dir = tempDir(beforeAll, afterAll);
const host = "127.0.0.1";

const servers = {
  etcd: ({ certFile, keyFile }) =>
    startServer({
      tls: { cert: readFileSync(certFile), key: readFileSync(keyFile) },
      limits: { prefaceTimeoutMs: 3_600_000 },
    }),
  http: ({ certFile, keyFile }) =>
    serveHttp({
      host,
      port: 0,
      tls: { certFile, keyFile, caFile: certFile },
      limits: { maxConnections: 10, requestMs: 5000 },
    }),
};

it.runIf(program("openssl") !== undefined).each(Object.entries(servers))(
  "the %s server stops without waiting for a TLS handshake",
  async (name, start) => {
    const server = await start(makeCertificate(dir, name));
    const silent = connect(server.port, host).resume();
    onTestFinished(() => void silent.destroy());
    await once(silent, "connect");
    // Connections are accepted in order, so this proves that the server has the silent one.
    const later = connectTls({ host, port: server.port, rejectUnauthorized: false });
    await once(later, "secureConnect");
    later.destroy();
    await Promise.all([server.stop(), once(silent, "close")]);
    expect(silent.destroyed).toBe(true);
  },
);
