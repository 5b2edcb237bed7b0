import { once } from "node:events";
import { connect } from "node:net";
import { join } from "node:path";
import { makeCertificate, program, tempDir, until } from "@coracle/testing";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import type { WireHandlers, WireTls } from "../src/index.ts";
import { startEndpoint } from "./start-endpoint.ts";

const hasOpenssl = program("openssl") !== undefined;

const dir = tempDir(beforeAll, afterAll);
const tlsOf = (ca: string, name: string): WireTls => ({
  ...makeCertificate(dir, name, { by: ca }),
  caFile: join(dir, `${ca}.crt`),
});

const endpoint = (id: string, tls: WireTls | undefined, handlers: WireHandlers) => startEndpoint(id, { tls, handlers });

describe.skipIf(!hasOpenssl)("mutual TLS", () => {
  beforeAll(() => {
    for (const ca of ["ours", "theirs"]) makeCertificate(dir, ca);
  });

  it("connects peers of one CA", async () => {
    const b = await endpoint("b", tlsOf("ours", "b"), {
      request: async (_from, _method, payload) => payload,
    });
    const a = await endpoint("a", tlsOf("ours", "a"), {});
    a.setPeers([{ id: "b", host: "127.0.0.1", port: b.port }]);
    await until(() => a.isConnected("b"));
    expect((await a.request("b", "echo", Buffer.from("secret"))).toString()).toBe("secret");
  });

  it("closes a connection that stays silent for handshakeMs", async () => {
    const b = await startEndpoint("b", { tls: tlsOf("ours", "b"), limits: { handshakeMs: 20 } });
    await once(connect(b.port, "127.0.0.1"), "close");
  });

  it("stops although a connection has not begun its handshake", async () => {
    const b = await startEndpoint("b", { tls: tlsOf("ours", "b"), limits: { handshakeMs: 3_600_000 } });
    const silent = connect(b.port, "127.0.0.1");
    await once(silent, "connect");
    // Connections are accepted in order, so the silent one is accepted once a later one is refused.
    await once(connect(b.port, "127.0.0.1").end("no TLS").resume(), "close");
    await Promise.all([b.stop(), once(silent, "close")]);
  });

  it.each([
    ["another CA's certificate", () => tlsOf("theirs", "stranger")],
    ["no TLS at all", () => undefined],
  ])("refuses %s", async (_, tls) => {
    const ups: string[] = [];
    const b = await endpoint("b", tlsOf("ours", "b2"), { up: (peer) => void ups.push(peer) });
    await new Promise<void>((down) => {
      void endpoint("a", tls(), { down: () => down(), up: (peer) => void ups.push(peer) }).then((a) =>
        a.setPeers([{ id: "b", host: "127.0.0.1", port: b.port }]),
      );
    });
    expect(ups).toEqual([]);
  });
});
