/** Mutual TLS between members. Only those with a certificate of the cluster's CA are accepted as members. */
import { readFileSync } from "node:fs";
import { request } from "node:https";
import { join } from "node:path";
import { connect } from "node:tls";
import { program, tempDir } from "@coracle/testing";
import { afterEach, beforeEach, expect, it } from "vitest";
import { requestJson, sendRequest } from "../src/cli/client.ts";
import type { ClusterAnswer } from "../src/cli/text.ts";
import type { ProcessGroup } from "../src/testing/process-group.ts";
import { makeCertificates, makeOther, renewCertificate } from "./certificates.ts";
import { etcdctl, etcdctlOutput } from "./etcd/etcdctl.ts";
import { processGroup } from "./process-group.ts";

const hasOpenssl = program("openssl") !== undefined;

const dir = tempDir(beforeEach, afterEach);
let group: ProcessGroup | undefined;
afterEach(() => group?.[Symbol.asyncDispose]());

/** Returns the serial number of the certificate that this address presents. */
function serialAt(address: string): Promise<string> {
  const [host = "", port] = address.split(":");
  return new Promise((resolve, reject) => {
    const socket = connect(
      { host, port: Number(port), rejectUnauthorized: false, ALPNProtocols: ["h2", "http/1.1"] },
      () => {
        resolve(socket.getPeerCertificate().serialNumber);
        socket.destroy();
      },
    );
    socket.on("error", reject);
  });
}

it.runIf(hasOpenssl)(
  "a TLS cluster forms, serves clients, refuses peers without a valid certificate, and reloads renewed ones",
  async () => {
    const env = { ...makeCertificates(dir), TLS_ALLOWED_CN: "member" };
    const caFile = env.TLS_CA_FILE;
    group = processGroup({ dir: join(dir, "group"), env });
    for (const n of [0, 1, 2]) await group.start(`w-${n}`);
    const target = { endpoints: group.endpoints, timeoutMs: 2000, caFile };
    const members = () =>
      requestJson<ClusterAnswer>(target, { path: "/v1/members" }).then(
        ({ members: all }) => all.length,
        () => 0,
      );
    await expect.poll(members, { timeout: 60_000, interval: 100 }).toBe(3);
    await expect
      .poll(
        () =>
          sendRequest(target, { method: "PUT", path: "/v1/kv/a", body: "secret" }).then(
            () => true,
            () => false,
          ),
        { timeout: 60_000 },
      )
      .toBe(true);
    const [address = ""] = group.endpoints;
    expect(await stranger(address)).toBe(403);
    expect(await stranger(address, makeOther(dir, "other", "IP:127.0.0.1"))).toBe(403);
    expect(await stranger(address, { cert: env.TLS_CERT_FILE, key: env.TLS_KEY_FILE })).toBe(400);
    const plain = sendRequest({ endpoints: [address], timeoutMs: 2000 }, { path: "/v1/kv/a" });
    await expect(plain).rejects.toThrow("did not answer");

    const [member] = group.members;
    if (etcdctl !== undefined) await speakToEtcdPort(member?.etcdAddress ?? "", caFile);
    const ports = [member?.address ?? "", member?.etcdAddress ?? ""];
    const old = await serialAt(address);
    expect(await Promise.all(ports.map(serialAt))).toEqual([old, old]);
    renewCertificate(dir);
    for (const port of ports) await expect.poll(() => serialAt(port), { timeout: 60_000 }).not.toBe(old);
  },
  120_000,
);

/** Runs etcd's client, which needs no certificate of its own, but must use TLS and know the CA. */
async function speakToEtcdPort(address: string, caFile: string): Promise<void> {
  const trusted = [`--endpoints=https://${address}`, `--cacert=${caFile}`];
  expect(await etcdctlOutput(...trusted, "put", "by-tls", "yes")).toBe("OK\n");
  expect(await etcdctlOutput(...trusted, "get", "by-tls", "--print-value-only")).toBe("yes\n");
  await expect(
    etcdctlOutput(`--endpoints=https://${address}`, "--command-timeout=2s", "get", "by-tls"),
  ).rejects.toThrow("deadline exceeded");
  await expect(etcdctlOutput(`--endpoints=http://${address}`, "--command-timeout=2s", "get", "by-tls")).rejects.toThrow(
    "deadline exceeded",
  );
}

/** Sends a malformed request that only members may make. Returns the status of the answer. */
function stranger(address: string, files?: { cert: string; key: string }): Promise<number | undefined> {
  const [host, port] = address.split(":");
  const own = files && { cert: readFileSync(files.cert), key: readFileSync(files.key) };
  return new Promise((resolve, reject) => {
    const asked = request(
      { host, port, path: "/peer/membership", method: "POST", rejectUnauthorized: false, ...own },
      (response) => {
        response.resume();
        resolve(response.statusCode);
      },
    );
    asked.on("error", reject);
    asked.end("{}");
  });
}
