import { execFileSync } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { createServer } from "node:https";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { program } from "@coracle/testing";
import { afterAll, expect, it } from "vitest";
import { fixedCredentials } from "../src/config/credentials.ts";
import { createTransport } from "../src/transport.ts";

const dir = mkdtempSync(join(tmpdir(), "kube-ca-"));
afterAll(() => rmSync(dir, { recursive: true }));

function certificate(name) {
  const key = ["-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-keyout", `${name}.key`];
  const subject = ["-subj", `/CN=${name}`, "-addext", "subjectAltName=IP:127.0.0.1", "-days", "2"];
  execFileSync("openssl", ["req", "-x509", ...key, "-out", `${name}.crt`, ...subject], { cwd: dir, stdio: "ignore" });
  const read = (end) => readFileSync(join(dir, `${name}.${end}`), "utf8");
  return { cert: read("crt"), key: read("key") };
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
    } finally {
      transport.close();
      await new Promise((resolve) => {
        server.close(resolve);
        server.closeAllConnections();
      });
    }
  },
);
