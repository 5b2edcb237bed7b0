/** A client's certificate tells which user it is. Tested with etcd's own client. */
import { execFileSync, spawn } from "node:child_process";
import { mkdtemp, readFile, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { program } from "@coracle/testing";
import { afterAll, beforeAll, expect, it } from "vitest";
import { type RunningServer, startServer } from "./testing.ts";

const [openssl, etcdctl] = [program("openssl"), program("etcdctl")];
let dir: string;
let server: RunningServer | undefined;

beforeAll(async () => {
  dir = await mkdtemp(join(tmpdir(), "whitewater-certificates-"));
});
afterAll(async () => {
  await server?.stop();
  await rm(dir, { recursive: true, force: true });
});

function certify(...names: readonly string[]): void {
  const run = (...args: string[]) => execFileSync(openssl!, args, { cwd: dir, stdio: "ignore" });
  const key = ["-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes"];
  run("req", "-x509", ...key, "-keyout", "ca.key", "-out", "ca", "-subj", "/CN=ca", "-days", "2");
  for (const name of names) {
    const own = ["-subj", `/CN=${name}`, "-addext", "subjectAltName=IP:127.0.0.1"];
    run("req", ...key, "-keyout", `${name}.key`, "-out", `${name}.csr`, ...own);
    const sign = ["-CA", "ca", "-CAkey", "ca.key", "-CAcreateserial", "-copy_extensions", "copy", "-days", "2"];
    run("x509", "-req", "-in", `${name}.csr`, ...sign, "-out", name);
  }
}

it.skipIf(openssl === undefined || etcdctl === undefined)(
  "a client certificate's common name authenticates a user, and a login takes precedence over it",
  async () => {
    certify("server", "root", "ann");
    const read = (name: string) => readFile(join(dir, name));
    const [cert, key, ca] = await Promise.all(["server", "server.key", "ca"].map(read));
    server = await startServer({ tls: { cert, key, ca }, namesClients: true });
    const { port } = server;
    const run = async (name: string, args: string): Promise<string> => {
      const files = [`--cacert=${join(dir, "ca")}`, `--cert=${join(dir, name)}`, `--key=${join(dir, `${name}.key`)}`];
      const child = spawn(etcdctl!, [`--endpoints=https://127.0.0.1:${port}`, ...files, ...args.split(" ")], {
        env: { ...process.env, ETCDCTL_API: "3" },
        stdio: ["ignore", "pipe", "pipe"],
      });
      let said = "";
      for (const stream of [child.stdout, child.stderr]) stream.on("data", (chunk) => (said += chunk));
      await new Promise((resolve) => child.once("close", resolve));
      return said;
    };
    for (const args of [
      "user add root --no-password",
      "user add ann --no-password",
      "user add ben:secret",
      "role add some",
      "role grant-permission some readwrite a",
      "user grant-role ann some",
    ])
      await run("ann", args);
    expect(await run("ann", "auth enable")).toContain("Authentication Enabled");
    expect(await run("ann", "put a 1")).toBe("OK\n");
    expect(await run("ann", "put b 1")).toContain("permission denied");
    expect(await run("ann", "user list")).toContain("permission denied");
    expect(await run("ann", "--user=ben:secret get a")).toContain("permission denied");
    expect(await run("root", "put b 1")).toBe("OK\n");
    expect(await run("server", "get a")).toContain("permission denied");
  },
  60_000,
);
