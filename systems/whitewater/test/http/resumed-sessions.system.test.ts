/** TLS sessions that clients resume. Node.js counts such a client as authorized even if it has no certificate. */
import { text } from "node:stream/consumers";
import { connect } from "node:tls";
import { program, tempDir } from "@coracle/testing";
import { afterAll, beforeAll, expect, it } from "vitest";
import { serveHttp } from "../../src/http/server.ts";
import { makeCertificates } from "../certificates.ts";

/** Sends a malformed request that only members may make. Returns the head of the answer and the session. */
async function ask(port: number, session: Buffer | undefined) {
  let [next, isResumed]: [Buffer | undefined, boolean] = [undefined, false];
  const socket = connect({ host: "127.0.0.1", port, rejectUnauthorized: false, session }, () => {
    isResumed = socket.isSessionReused();
  });
  socket.on("session", (made) => {
    next = made;
  });
  socket.write("POST /peer/membership HTTP/1.1\r\nhost: w\r\nconnection: close\r\ncontent-length: 2\r\n\r\n{}");
  const answer = await text(socket);
  return { answer, isResumed, session: next };
}

const dir = tempDir(beforeAll, afterAll);

it.runIf(program("openssl") !== undefined)(
  "a resumed TLS session without a client certificate is still refused as a peer",
  async () => {
    const { TLS_CERT_FILE: certFile, TLS_KEY_FILE: keyFile, TLS_CA_FILE: caFile } = makeCertificates(dir);
    const everyone = undefined;
    for (const allowed of [everyone, { by: "cn", names: ["member"] }, { by: "hostname", names: ["w"] }] as const) {
      const server = await serveHttp({
        host: "127.0.0.1",
        port: 0,
        tls: { certFile, keyFile, caFile, allowed },
        limits: { maxConnections: 10, maxRequests: 10, maxBodyBytes: 1000, requestMs: 5000 },
        guard: () => undefined,
        logger: console as never,
        context: { member: () => undefined, waitsFor: () => "starts" } as never,
      });
      const first = await ask(server.port, undefined);
      const second = await ask(server.port, first.session);
      await server.stop();
      expect([first.isResumed, second.isResumed]).toEqual([false, true]);
      for (const { answer } of [first, second]) expect(answer).toMatch(/^HTTP\/1.1 403 /);
    }
  },
);
